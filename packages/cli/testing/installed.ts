import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

/** The path of an installed program, or undefined. */
export function installed(name: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"];
  return folders.map((folder) => join(folder, name)).find(existsSync);
}
