/**
 * Builds the Dockerfile with buildah, which needs no daemon. Nothing is downloaded: packages come
 * from npm's cache, and the base images are replaced by a few of this machine's programs.
 */
import { chmod, cp, mkdir, realpath, symlink, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { installed } from "@caucus/base/testing";
import { REPOSITORY, run } from "@caucus/e2e/testing";

export interface Image {
  /** The folder with its files. */
  readonly root: string;
  readonly config: {
    readonly User: string;
    readonly Env: readonly string[];
    readonly Entrypoint: readonly string[];
    readonly Cmd: readonly string[];
    readonly Healthcheck: { readonly Test: readonly string[] };
  };
}

const PROGRAMS = [
  ..."sh bash cp gzip ln mkdir rm tar".split(" ").map((name) => `/bin/${name}`),
  ..."env install readlink".split(" ").map((name) => `/usr/bin/${name}`),
];

/** With `hasNode`, it stands in for the image of Node.js, and otherwise for that of Debian. */
async function writeBase(root: string, hasNode: boolean): Promise<void> {
  const linked = (await run("ldd", process.execPath, ...PROGRAMS)).match(/\/\S+(?= \(0x)/g) ?? [];
  const libraries = linked.filter((path) => hasNode || !path.includes("libatomic"));
  const npm = await realpath(installed("npm") ?? "npm");
  const ofNode = hasNode ? [process.execPath, resolve(npm, "../..")] : [];
  for (const path of new Set([...PROGRAMS, ...libraries, ...ofNode])) {
    await cp(path, join(root, path), { dereference: true, recursive: true });
  }
  for (const folder of ["sbin", "etc", "run", "proc", "dev", "tmp", "usr/local/bin"]) {
    await mkdir(join(root, folder), { recursive: true });
  }
  if (!hasNode) return;
  await symlink(process.execPath, join(root, "sbin/node"));
  await symlink(npm, join(root, "sbin/npm"));
  await writeFile(join(root, process.execPath, "../../LICENSE"), "Node.js is licensed: a stand-in");
}

/** The image and its layers are kept in `folder`. */
export async function buildImage(folder: string): Promise<Image> {
  const storage = [
    "--root",
    join(folder, "store"),
    "--runroot",
    join(folder, "run"),
    "--storage-driver=vfs",
  ];
  const buildah = async (...argv: string[]): Promise<string> =>
    (await run("buildah", ...storage, ...argv)).trim();
  const npm = async (setting: string): Promise<string> =>
    (await run("npm", "config", "get", setting)).trim();
  for (const name of ["base", "runtime"]) {
    const base = await buildah("from", "scratch");
    await writeBase(await buildah("mount", base), name === "base");
    await buildah(
      "config",
      "--env=PATH=/usr/local/bin:/usr/bin:/sbin:/bin",
      "--env=npm_config_offline=true",
      "--env=npm_config_cache=/cache",
      `--env=npm_config_registry=${await npm("registry")}`,
      base,
    );
    await buildah("commit", base, `localhost/${name}`);
  }
  await buildah(
    ...["build", "--isolation=chroot", "--format=docker", "--pull-never", "--tag=caucus"],
    ...["--build-arg=BASE=localhost/base", "--build-arg=RUNTIME=localhost/runtime"],
    ...[`--volume=${await npm("cache")}:/cache`, REPOSITORY],
  );
  const root = join(folder, "root");
  await run("cp", "-a", await buildah("mount", await buildah("from", "caucus")), root);
  await chmod(folder, 0o755);
  return {
    root,
    config: JSON.parse(await buildah("inspect", "--type=image", "caucus")).Docker.config,
  };
}
