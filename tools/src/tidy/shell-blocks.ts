import type { Problem, Repository } from "./repository.ts";

const BLOCK = /^ *(```|~~~)(.*)\n([\s\S]*?)^ *\1$/gm;
/** The whole line after the fence. So `sh script`, which marks the content of a file, is not checked. */
export const SHELL: RegExp = /^(sh|bash|zsh|shell)$/;

export interface Block {
  readonly path: string;
  readonly language: string;
  /** That of its opening fence. */
  readonly line: number;
  readonly text: string;
}

/** Three views of a block, all of the same length. `_` replaces each character that a view hides. */
export interface Views {
  readonly whole: string;
  /** Hides escaped characters, and what is in single quotes. */
  readonly expanded: string;
  /** Also hides what is in double quotes, except for the commands in `$(…)`. */
  readonly unquoted: string;
}

/** The fenced blocks of all Markdown pages. */
export function blocksOf(repository: Repository): Block[] {
  return repository.withEnding(".md").flatMap((path) => {
    const page = repository.text(path) ?? "";
    return Array.from(page.matchAll(BLOCK), ({ 2: language = "", 3: text = "", index }) => ({
      path,
      language,
      line: lineAt(page, index),
      text,
    }));
  });
}

/** `index` is a position in the text of the block. */
export function problemAt({ line, path, text }: Block, index: number, message: string): Problem {
  return { path, line: line + lineAt(text, index), message };
}

export function viewsOf(block: string): Views & { readonly isOpen: boolean } {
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
