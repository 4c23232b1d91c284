import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { EngineName } from "@caucus/storage";

/** A copy of this build that a test can modify. */
export interface BuildCopy {
  readonly writerProgram: string;
  /** The folder of the sources. */
  readonly sources: string;
}

/** Copies this build. The copy finds the packages of only these engines. */
export async function copyBuild(
  target: string,
  engines: readonly EngineName[],
): Promise<BuildCopy> {
  const original = join(import.meta.dirname, "..");
  const storage = join(target, "storage");
  for (const name of ["src", "test", "package.json"])
    await cp(join(original, name), join(storage, name), { recursive: true });
  const modules = join(original, "../../node_modules");
  const scopes = ["@caucus", ...engines.map((name) => (name === "lmdb" ? name : "@nxtedition"))];
  await mkdir(join(target, "node_modules"));
  for (const scope of scopes) {
    await symlink(join(modules, scope), join(target, "node_modules", scope));
  }
  return {
    writerProgram: join(storage, "test", "writer-program.ts"),
    sources: join(storage, "src"),
  };
}
