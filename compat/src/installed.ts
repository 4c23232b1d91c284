import { cpSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "./releases.ts";

/** The storage engines, and what the manual's examples import beside Caucus. */
const LIBRARIES = ["@nxtedition", "lmdb", "etcd3", "consul", "zod", "@types/node"] as const;

/** Gives `body` the folder of a project that has installed the archive of the built checkout at `root`. */
export async function withInstalled<T>(
  root: string,
  body: (project: string) => Promise<T>,
): Promise<T> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-installed-"));
  const project = temporary.path;
  const modules = join(project, "node_modules");
  for (const name of ["caucus", "@types"]) mkdirSync(join(modules, name), { recursive: true });
  for (const name of LIBRARIES) symlinkSync(join(root, "node_modules", name), join(modules, name));
  for (const name of ["package.json", "bin"])
    cpSync(join(root, name), join(modules, "caucus", name), { recursive: true });
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  const stage = ["tools/src/release/stage-install.ts", "--target", join(modules, "caucus")];
  await run(process.execPath, stage, { cwd: root });
  return await body(project);
}
