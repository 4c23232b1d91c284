/**
 * A step of the build. Node.js needs about a millisecond to load a module, `caucus kv get` has
 * eighty, and `caucus node` more than a thousand. So each becomes one file (docs/design/toolchain.md).
 */
import { readFileSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, dirname, join, relative, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type OnResolveArgs, type Plugin } from "esbuild";
import { BUILT } from "./output.ts";

const SOURCES = join(BUILT, "cli/src");
/** At the same depth as the sources, so that paths from `import.meta.url` lead to the same files. */
const BUNDLE = join(SOURCES, "../bundle/caucus.js");
/** With all dependencies. It needs the other packages beside its own. */
const NODE_BUNDLE = join(SOURCES, "../bundle/node.js");
/** Those that only ask a cluster. */
const CLIENT_COMMANDS = /^\.\/commands\/(keys\/|locks\/|services\/|cluster\/(members|status)-)/;
const NODE_COMMAND = "./commands/node/log-level-command.js";
const BUNDLED_PACKAGES =
  /^(eventsource-parser|@caucus\/(base(\/denied-access|\/garbage|\/resolve-host|\/private-files)?|client|cli-base(\/client|\/process)?))$/;
const BASE_SOURCES = join(BUILT, "cli-base/src");

/** Returns how the bundle imports a module, or undefined if the module is part of the bundle. */
function importOf({ importer, kind, path, resolveDir }: OnResolveArgs): string | undefined {
  if (kind === "entry-point" || BUNDLED_PACKAGES.test(path)) return undefined;
  if (!path.startsWith(".")) return path;
  if (kind !== "dynamic-import") return undefined;
  // What cli-base loads on demand has a subpath of the same name.
  if (importer.startsWith(BASE_SOURCES)) return `@caucus/cli-base/${basename(path, ".js")}`;
  const isClientCommand = importer === join(SOURCES, "commands.js") && CLIENT_COMMANDS.test(path);
  const isApart = importer.startsWith(SOURCES) && !isClientCommand;
  return isApart ? fromBundle(join(resolveDir, path)) : undefined;
}

function fromBundle(path: string): string {
  return relative(dirname(BUNDLE), path).replaceAll(sep, "/");
}

/** Imports would be hoisted to the top of the bundle, so that each command loads what any of them needs. */
const BUILT_INS: Plugin = {
  name: "built-ins",
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^[a-z]/ }, ({ kind, path }) =>
      isBuiltin(path)
        ? { path, namespace: kind === "require-call" ? "required" : "imported" }
        : undefined,
    );
    onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
    // Each file that imports CommonJS would get a getter of its own for every export, which takes megabytes.
    onLoad({ filter: /./, namespace: "imported" }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(path) as object);
      const lines = names.map(
        (name) => `export const ${name} = /* @__PURE__ */ Reflect.get(builtIn, "${name}");`,
      );
      const first = `const builtIn = process.getBuiltinModule("${path}"); export default builtIn;`;
      return { contents: [first, ...lines].join("\n") };
    });
  },
};

const EXTERNALS: Plugin = {
  name: "externals",
  setup({ onResolve }) {
    onResolve({ filter: /./ }, (wanted) => {
      const path = importOf(wanted);
      return path === undefined ? undefined : { path, external: true };
    });
  },
};

/** Modules find the files beside them, such as threads and native code, as if they were not bundled. */
const ORIGINS: Plugin = {
  name: "origins",
  setup({ onLoad }) {
    onLoad({ filter: /\.[cm]?js$/, namespace: "file" }, ({ path }) => {
      // A checkout and an install have their libraries in different places.
      const [, inLibrary] = /.*\/node_modules\/(.*)/.exec(fromBundle(path)) ?? [];
      const url =
        inLibrary === undefined
          ? `new URL(${JSON.stringify(fromBundle(path))}, bundleUrl).href`
          : `urlInLibrary(${JSON.stringify(inLibrary)})`;
      const contents = readFileSync(path, "utf8")
        // esbuild bundles what a plain `require` names, and still runs it only at that call.
        .replaceAll(/createRequire\(import\.meta\.url\)(?=\(\s*"@fastify)/g, "require")
        .replaceAll("import.meta.url", url)
        .replaceAll(/\b__dirname\b/g, `folderOfUrl(${url})`);
      return { contents };
    });
  },
};

/** Computing the names of all variables loads every command, so the bundles get only the result. */
const KNOWN_VARIABLES: Plugin = {
  name: "known-variables",
  setup({ onLoad }) {
    onLoad({ filter: /known-variables\.js$/ }, async ({ path }) => {
      const { knownVariables } = await import(pathToFileURL(path).href);
      const { COMMANDS } = await import(pathToFileURL(join(SOURCES, "commands.js")).href);
      const names = JSON.stringify(await knownVariables(COMMANDS));
      return { contents: `export const knownVariables = async () => ${names};` };
    });
  },
};

/** The text of a bundle stays in memory, so that of a node leaves out the other commands. */
const OTHER_COMMANDS: Plugin = {
  name: "other-commands",
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/commands\// }, ({ importer, path }) =>
      importer === join(SOURCES, "commands.js") && path !== NODE_COMMAND
        ? { path: fromBundle(join(SOURCES, path)), external: true }
        : undefined,
    );
  },
};

/**
 * A function, because only `vm.Script` takes compiled code from the build: `vm.SourceTextModule` needs a flag.
 * V8 would take four times the memory to compile an arrow function, and malloc would keep that.
 */
const NODE_BANNER = `(async function (bundleUrl) {
"use strict";
const require = process.getBuiltinModule("node:module").createRequire(bundleUrl);
const folderOfUrl = (url) => require("node:path").dirname(require("node:url").fileURLToPath(url));
const urlInLibrary = (file) => {
  const paths = require.resolve.paths("library").map((folder) => require("node:path").join(folder, file));
  return require("node:url").pathToFileURL(paths.find(require("node:fs").existsSync) ?? paths[0]).href;
};`;

await build({
  entryPoints: [join(SOURCES, "main.js")],
  outfile: NODE_BUNDLE,
  bundle: true,
  format: "esm",
  banner: { js: NODE_BANNER },
  footer: { js: "})" },
  platform: "node",
  minifyWhitespace: true,
  legalComments: "none",
  lineLimit: 200,
  // Few nodes ever need these two libraries.
  external: ["*.wasm", "re2js", "yaml"],
  supported: { "dynamic-import": false },
  plugins: [BUILT_INS, OTHER_COMMANDS, KNOWN_VARIABLES, ORIGINS],
});

// esbuild wraps each module in an object whose only property is its path. V8 records at most 1,536 shapes that follow
// from one, and these would take all. Objects that begin with one property, such as protobuf's, would then each get a
// shape of their own, which makes a get over gRPC half as expensive again.
const MODULE_NAME = /(?<=__(?:esm|commonJS)\s*\(\s*\{\s*(?:async\s*)?)"[^"]*"/g;
const text = readFileSync(NODE_BUNDLE, "utf8").replaceAll(MODULE_NAME, " module");
writeFileSync(NODE_BUNDLE, text);

// One character beyond ASCII would make V8 keep the whole text with two bytes for each.
const wide = text.split("\n").find((line) => /\P{ASCII}/u.test(line));
if (wide !== undefined) throw new Error(`the bundle of a node must be ASCII; escape: ${wide}`);

await build({
  entryPoints: [join(SOURCES, "main.js")],
  outfile: BUNDLE,
  bundle: true,
  format: "esm",
  // The same clock. Touching `performance` loads all of node:perf_hooks.
  define: { "performance.now": "uptimeMs" },
  banner: { js: "const uptimeMs = () => process.uptime() * 1000;" },
  platform: "node",
  plugins: [BUILT_INS, EXTERNALS, KNOWN_VARIABLES],
});
