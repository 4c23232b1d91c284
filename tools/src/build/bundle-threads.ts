/** A step of the build. A thread would load many modules at each start, so its bundle takes its place. */
import { globSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";
import { build, type Plugin } from "esbuild";
import { BUILT } from "./output.ts";

const STORAGE = join(BUILT, "storage/src");
const READER = join(STORAGE, "readers/reader-thread.js");
/** How a task or a format names its module, and where a reader keeps those that it has loaded. */
const NAMING = "module: import.meta.url";
const LOADED = "const modules = new Map(";

/** A reader is told its modules only with each job, so the bundle has all that it may be told. */
const TASKS: Plugin = {
  name: "tasks",
  setup({ onLoad }) {
    onLoad({ filter: /reader-thread\.js$/ }, () => {
      const paths = globSync("*/src/**/*.js", { cwd: BUILT })
        .filter((path) => readFileSync(join(BUILT, path), "utf8").includes(NAMING))
        .map((path) => `../../../${path.replaceAll(sep, "/")}`)
        .sort();
      const imports = paths.map((path, at) => `import * as task${at} from "${path}";`);
      const entries = paths.map(
        (path, at) => `[new URL("${path}", import.meta.url).href, task${at}]`,
      );
      const source = readFileSync(READER, "utf8");
      if (!source.includes(LOADED)) throw new Error(`${READER} must have "${LOADED}"`);
      return { contents: [...imports, source.replace(LOADED, `${LOADED}[${entries}]`)].join("\n") };
    });
  },
};

const IN_PLACE = { allowOverwrite: true, bundle: true, format: "esm", platform: "node" } as const;

await build({ ...IN_PLACE, entryPoints: [READER], outfile: READER, plugins: [TASKS] });

// It has a part for each engine.
await build({
  ...IN_PLACE,
  entryPoints: [join(STORAGE, "database/writer-thread.js")],
  outdir: join(STORAGE, "database"),
  splitting: true,
});
