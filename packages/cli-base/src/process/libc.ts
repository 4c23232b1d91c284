/** Calls of Linux's C library that Node.js does not offer. */
import { createRequire } from "node:module";

export type LibcFunction = (...args: readonly (number | Int32Array)[]) => void;

/** The package is optional, so the build must not need its types. */
interface Koffi {
  /** Null stands for the libraries that this process has loaded. */
  load(library: string | null): { func(declaration: string): (...args: unknown[]) => unknown };
  struct(fields: Readonly<Record<string, string>>): object;
  decode(pointer: unknown, offset: number, type: object | string, count?: number): unknown;
}

export const loadKoffi = (): Koffi => createRequire(import.meta.url)("koffi") as Koffi;

/** False if it is not installed, or has no build for this machine. */
export function hasKoffi(): boolean {
  try {
    loadKoffi();
    return true;
  } catch {
    return false;
  }
}

/** The result does nothing without koffi, or if the C library lacks the function. */
export function libcFunction(declaration: string): LibcFunction {
  try {
    return loadKoffi().load("libc.so.6").func(declaration);
  } catch {
    return () => {};
  }
}
