/** Calls of Linux's C library that Node.js does not offer. */
import { createRequire } from "node:module";

export type LibcFunction = (...args: readonly (number | Int32Array)[]) => void;

/** The package is optional, so the build must not need its types. */
interface Koffi {
  load(library: string): { func(declaration: string): LibcFunction };
}

let koffi: Koffi | false | undefined;

/** False if it is not installed, or has no build for this machine. */
export function loadKoffi(): Koffi | false {
  try {
    koffi ??= createRequire(import.meta.url)("koffi") as Koffi;
  } catch {
    koffi = false;
  }
  return koffi;
}

/** The result does nothing without koffi, or if the C library lacks the function. */
export function libcFunction(declaration: string): LibcFunction {
  try {
    return (loadKoffi() || undefined)?.load("libc.so.6").func(declaration) ?? ((): void => {});
  } catch {
    return () => {};
  }
}
