import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { EngineName } from "@caucus/storage";

/** A copy of this build that a test can modify. */
export interface BuildCopy {
  readonly writerProgram: string;
  /** The folder of the compiled sources. */
  readonly sources: string;
}

/** Copies this build. The copy finds the packages of only these engines. */
export async function copyBuild(
  target: string,
  engines: readonly EngineName[],
): Promise<BuildCopy> {
  const dist = fileURLToPath(new URL("..", import.meta.url));
  const storage = join(target, "storage");
  // A bundle would hide what a test changes in the copy.
  const filter = (path: string): boolean => path !== join(dist, "bundle");
  await cp(dist, join(storage, "dist"), { recursive: true, filter });
  await cp(join(dist, "..", "package.json"), join(storage, "package.json"));
  const modules = join(dist, "../../../node_modules");
  const scopes = ["@caucus", ...engines.map((name) => (name === "lmdb" ? name : "@nxtedition"))];
  await mkdir(join(target, "node_modules"));
  for (const scope of scopes) {
    await symlink(join(modules, scope), join(target, "node_modules", scope));
  }
  return {
    writerProgram: join(storage, "dist", "test", "writer-program.js"),
    sources: join(storage, "dist", "src"),
  };
}
