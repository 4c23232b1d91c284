import type { Problem, Repository } from "./repository.ts";
import { type Block, blocksOf, problemAt, SHELL, viewsOf } from "./shell-blocks.ts";

/** These pages play with a demo, or list commands to choose from, so no data of a reader is at stake. */
const TOURS =
  /^(README\.md|bench\/|docs\/(tutorial|performance|guides\/(keys|locks))\.md|examples\/(?!offsite-backups\/))/;

/** What continues a command, and the settings at the start of a subshell. */
const JOINTS = /\\_|(&&|\|\|?|[({])\s*\n|[;\n]\s*(?=[)}])|\(((umask|set) [^;\n]+; )+/g;
/** Each of these ends well, runs in the background, or has its failure handled. */
const MAY_BE_FOLLOWED = [
  /^(export )?(\w+=[^\s(&|]* *)+$/,
  /^(umask|sleep) \d+$/,
  /^((for|while|until) |do$|done\b)/,
  /\|\| break$/,
  /^[^&]*&$/,
];

/** A shell goes on after a failed command, so each block that is pasted must stop by itself. */
export function recipes(repository: Repository): Problem[] {
  return blocksOf(repository)
    .filter(({ language, path }) => SHELL.test(language) && !TOURS.test(path))
    .flatMap(checkRecipe);
}

function checkRecipe(block: Block): Problem[] {
  const joined = viewsOf(block.text).unquoted.replace(JOINTS, (joint) =>
    joint.replace(/[\\_;\n]/g, " "),
  );
  const commands = [...joined.matchAll(/[^\s;][^;\n]*/g)];
  const unjoined = commands
    .slice(0, -1)
    .filter(([text]) => !MAY_BE_FOLLOWED.some((one) => one.test(text.replace(/^do\s+/, ""))));
  // `caucus import` refuses input that is empty or cut off.
  const pipes = joined.includes("set -o pipefail")
    ? []
    : [...joined.matchAll(/(?<!\b(?:echo|printf) [^&;\n|]*|\|)\|(?!\||\s*caucus import )/g)];
  const found: readonly (readonly [Iterable<RegExpExecArray>, string])[] = [
    [
      unjoined,
      "the next command runs even if this one fails: join them with &&, or split the block",
    ],
    [pipes, "a pipe hides that its first command has failed: use (set -o pipefail; …)"],
    [joined.matchAll(/\bexport [^&;\n]*\$\(/g), "export hides that $(…) has failed: assign first"],
  ];
  return found.flatMap(([matches, message]) =>
    Array.from(matches, ({ index }) => problemAt(block, index, message)),
  );
}
