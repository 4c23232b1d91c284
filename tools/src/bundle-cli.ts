/**
 * The last step of the build: joins the commands that only ask a cluster, with the client, into one
 * file. Node.js needs about a millisecond to load a module, and `caucus kv get` has eighty. All other
 * commands, and so every node, run from the compiler's own output.
 */
import { dirname, join, relative, resolve, sep } from "node:path";
import { build, type OnResolveArgs, type Plugin } from "esbuild";

const SOURCES = resolve(import.meta.dirname, "../../../packages/cli/dist/src");
/** At the same depth as the sources, so that paths from `import.meta.url` lead to the same files. */
const BUNDLE = join(SOURCES, "../bundle/caucus.js");
const BUNDLED_PACKAGES = ["@caucus/base", "@caucus/client"];

/** Returns how the bundle imports a module, or undefined if the module is part of the bundle. */
function importOf({ importer, kind, path, resolveDir }: OnResolveArgs): string | undefined {
  if (kind === "entry-point" || BUNDLED_PACKAGES.includes(path)) return undefined;
  if (!path.startsWith(".")) return path;
  const isOnDemand = kind === "dynamic-import" && importer.startsWith(SOURCES);
  const isClientCommand = importer === join(SOURCES, "commands.js") && path.startsWith("./client/");
  return isOnDemand && !isClientCommand
    ? relative(dirname(BUNDLE), join(resolveDir, path)).replaceAll(sep, "/")
    : undefined;
}

/** Imports would be hoisted to the top of the bundle, so that each command loads what any of them needs. */
const BUILT_INS: Plugin = {
  name: "built-ins",
  setup({ onLoad, onResolve }) {
    const namespace = "built-in";
    onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace }));
    onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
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

await build({
  entryPoints: [join(SOURCES, "main.js")],
  outfile: BUNDLE,
  bundle: true,
  format: "esm",
  // The same clock. Touching `performance` loads all of node:perf_hooks.
  define: { "performance.now": "uptimeMs" },
  banner: { js: "const uptimeMs = () => process.uptime() * 1000;" },
  platform: "node",
  plugins: [BUILT_INS, EXTERNALS],
});
