import type { Problem, Repository } from "./repository.ts";
import { type Block, blocksOf, problemAt, SHELL, type Views, viewsOf } from "./shell-blocks.ts";

const TRANSCRIPT = /^(console|shell-session)$/;

const TRAPS: readonly (readonly [view: keyof Views, pattern: RegExp, message: string])[] = [
  ["unquoted", /(?<![^\s;&|(])#/g, "zsh has no comments at its prompt: explain it in the text"],
  ["unquoted", /^ *[$%] /gm, "a prompt would be pasted too"],
  [
    "unquoted",
    /(?<!\S)\$(\w+|\{\w+\})(?![^\s;&|)])/g,
    "bash splits this variable into words, and zsh does not: quote it, or write the words out",
  ],
  [
    "unquoted",
    /(?<!\S)(?!\.\/|\[\[?\s)\S*(?<!\$)[?*[]/g,
    "zsh refuses a pattern that matches no file: quote it, or begin it with ./ if it means files",
  ],
  ["unquoted", /(?<!\S)=[^\s=~]/g, "zsh takes =word for the path of a command: quote it"],
  ["unquoted", /<[\w-][^\s<>]*>/g, "<word> is a redirection: write a placeholder in capitals"],
  ["unquoted", /\bread( +-\w+)* +-\w*[pan]\b/g, "read has other options in zsh"],
  ["unquoted", /\b\w+=\(/g, "arrays begin at 0 in bash, and at 1 in zsh"],
  ["unquoted", /(^|[;&|]) *(set +-\w*e|exit\b)/gm, "this can close the terminal: use &&"],
  [
    "expanded",
    /(\$\{?|\bfor +|(?<![^\s;(]))(path|status|argv)((?<=[${]\w+)\b|=| +in\b)/g,
    "this variable has a meaning in zsh: choose another name",
  ],
  ["expanded", /(?<!\$)![^\s=]/g, "! recalls the history: put it in single quotes"],
  [
    "expanded",
    /\$\w+(:[aAcefFghlPqQrstuwW&]|\[)/g,
    "zsh reads :x or [ as a part of the variable: put its name in braces",
  ],
  ["whole", /\becho [^\n|;&]*\\./g, "echo reads escapes in zsh, and not in bash: use printf"],
];

/** Each block of commands can be pasted into bash, and into an interactive zsh with its default options. */
export function pasteable(repository: Repository): Problem[] {
  return blocksOf(repository).flatMap((block) => {
    const { language, line, path } = block;
    if (TRANSCRIPT.test(language)) {
      const message = "put the commands in a block of sh, and their output in one of text";
      return [{ path, line, message }];
    }
    return SHELL.test(language) ? checkBlock(block) : [];
  });
}

function checkBlock(block: Block): Problem[] {
  const { line, path, text } = block;
  const views = viewsOf(text);
  const problems: Problem[] = TRAPS.flatMap(([view, pattern, message]) =>
    [...views[view].matchAll(pattern)].map(({ index }) => problemAt(block, index, message)),
  );
  if (views.isOpen && problems.length === 0)
    return [{ path, line, message: "a quote or a parenthesis is never closed" }];
  return problems;
}
