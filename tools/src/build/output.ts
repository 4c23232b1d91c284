import { join, resolve } from "node:path";

export const ROOT: string = resolve(import.meta.dirname, "../../..");

/**
 * The packages as JavaScript, laid out as in an install. They find each other there, and their libraries in the
 * checkout's own node_modules.
 */
export const BUILT: string = join(ROOT, "dist/node_modules/@caucus");
