import type { Problem, Repository } from "./repository.ts";

const BLOCK = /^ *(```|~~~)(.*)\n([\s\S]*?)^ *\1$/gm;
/** The whole line after the fence. So `sh script`, which marks the content of a file, is not checked. */
const SHELL = /^(sh|bash|zsh|shell)$/;
const TRANSCRIPT = /^(console|shell-session)$/;

/** Three views of a block, all of the same length. `_` replaces each character that a view hides. */
interface Views {
  readonly whole: string;
  /** Hides escaped characters, and what is in single quotes. */
  readonly expanded: string;
  /** Also hides what is in double quotes, except for the commands in `$(…)`. */
  readonly unquoted: string;
}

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
  return repository.withEnding(".md").flatMap((path) => {
    const text = repository.text(path) ?? "";
    return [...text.matchAll(BLOCK)].flatMap(({ 2: language = "", 3: block = "", index }) => {
      const line = lineAt(text, index);
      if (TRANSCRIPT.test(language)) {
        const message = "put the commands in a block of sh, and their output in one of text";
        return [{ path, line, message }];
      }
      return SHELL.test(language) ? checkBlock(path, line, block) : [];
    });
  });
}

function checkBlock(path: string, fenceLine: number, block: string): Problem[] {
  const views = viewsOf(block);
  const problems: Problem[] = TRAPS.flatMap(([view, pattern, message]) =>
    [...views[view].matchAll(pattern)].map(({ index }) => ({
      path,
      line: fenceLine + lineAt(block, index),
      message,
    })),
  );
  if (views.isOpen && problems.length === 0)
    return [{ path, line: fenceLine, message: "a quote or a parenthesis is never closed" }];
  return problems;
}

function viewsOf(block: string): Views & { readonly isOpen: boolean } {
  const open: string[] = [];
  let expanded = "";
  let unquoted = "";
  let isEscaped = false;
  for (const character of block.split("")) {
    const inside = open.at(-1);
    const isLiteral: boolean = isEscaped || inside === "'";
    if (isLiteral) {
      if (!isEscaped && character === "'") open.pop();
    } else if (inside === '"') {
      if (character === '"') open.pop();
      else if (character === "(" && expanded.endsWith("$")) open.push(character);
    } else if (`"'(`.includes(character)) open.push(character);
    else if (character === ")") open.pop();
    isEscaped = !isLiteral && character === "\\";
    expanded += isLiteral ? "_" : character;
    unquoted += isLiteral || inside === '"' ? "_" : character;
  }
  return { whole: block, expanded, unquoted, isOpen: open.length > 0 };
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}
