/** Calls of Linux's C library that Node.js does not offer. */
import { createRequire } from "node:module";

export type LibcFunction = (...args: readonly (number | Int32Array)[]) => void;

/** The package is optional, so the build must not need its types. */
interface Koffi {
  load(library: string): { func(declaration: string): LibcFunction };
}

/** The result does nothing if the C library lacks the function, or if koffi has no build for this machine. */
export function libcFunction(declaration: string): LibcFunction {
  try {
    const koffi = createRequire(import.meta.url)("koffi") as Koffi;
    return koffi.load("libc.so.6").func(declaration);
  } catch {
    return () => {};
  }
}
