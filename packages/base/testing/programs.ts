import { existsSync } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";

/** The path of an installed program, or undefined. */
export function installed(name: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"];
  return folders.map((folder) => join(folder, name)).find(existsSync);
}

/**
 * The options of a test that is skipped unless these programs, or absolute paths, are installed.
 * With `CI=true`, our runner fails if the reason for a skip begins with "not installed".
 */
export function needs(...programs: readonly string[]): { readonly skip: string | false } {
  const missing = programs.filter((name) =>
    isAbsolute(name) ? !existsSync(name) : installed(name) === undefined,
  );
  return { skip: missing.length > 0 && `not installed: ${missing.join(", ")}` };
}
