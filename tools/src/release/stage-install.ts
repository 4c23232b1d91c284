/**
 * `npm run stage [-- --engines]`: writes dist/, which is Caucus as one package. It has a node_modules
 * of its own, with the workspaces, which npm would not install, and with their libraries at the
 * versions that are tested. The storage engines depend on the platform, so npm fetches those.
 */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { publishedPackages } from "./published-packages.ts";
import { stagePackage } from "./stage-package.ts";

interface Locked {
  readonly link?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const TARGET = "dist";
const SCOPE = join(TARGET, "node_modules/@caucus");

const folders = publishedPackages(".");
rmSync(TARGET, { recursive: true, force: true });
for (const folder of folders) stagePackage(".", folder, join(SCOPE, basename(folder)));
cpSync("packages/cli/dist/bundle", join(SCOPE, "cli/dist/bundle"), { recursive: true });
for (const path of librariesOf(folders, process.argv.includes("--engines"))) {
  const target = join(TARGET, path.replace(/^packages\//, "node_modules/@caucus/"));
  cpSync(path, target, { recursive: true, filter: (file) => file !== join(path, "node_modules") });
}
for (const file of ["client.js", "client.d.ts"]) {
  writeFileSync(join(TARGET, file), 'export * from "@caucus/client";\n');
}

/** The installed folders of all that `users` depend on, directly or not. */
function librariesOf(users: readonly string[], hasOptional: boolean): readonly string[] {
  const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8")) as {
    packages: Readonly<Record<string, Locked>>;
  };
  const resolve = (user: string, name: string): string => {
    const near = `${user}/node_modules/${name}`;
    if (near in packages) return near;
    const outer = user.lastIndexOf("/node_modules/");
    return outer < 0 ? `node_modules/${name}` : resolve(user.slice(0, outer), name);
  };
  const found = new Set(users);
  for (const user of found) {
    const { dependencies, optionalDependencies } = packages[user] ?? {};
    for (const name of Object.keys({ ...dependencies, ...(hasOptional && optionalDependencies) })) {
      const path = resolve(user, name);
      if (packages[path]?.link !== true && existsSync(path)) found.add(path);
    }
  }
  return [...found].slice(users.length);
}
