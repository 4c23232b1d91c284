/** Turns the nested settings of JSON and YAML into keys: `{"db":{"port":5432}}` becomes `db/port`. */
import { exactBytes, type ImportedKey, invalid, shownKey } from "./imported-keys.ts";
import type { Notes } from "./notes.ts";

/** With aliases, a small YAML file can stand for any amount of data. */
const NODES_MAX = 2_000_000;
const BYTES_MAX = 256 * 2 ** 20;
export const DEPTH_MAX = 100;

export interface Member {
  readonly name: string;
  readonly line: number;
  readonly tree: Tree;
}

export type Tree =
  | { readonly kind: "map" | "list"; readonly members: readonly Member[] }
  /** `text` is what was written, so that no number is rounded and no word reinterpreted. */
  | { readonly kind: "text" | "null"; readonly text: string }
  | { readonly kind: "bytes"; readonly bytes: Buffer };

/** Refuses a name that is there twice: parsers differ in which of the two they keep. */
export function mapOf(members: readonly Member[]): Tree {
  const lines = new Map<string, number>();
  for (const { line, name } of members) {
    const before = lines.get(name);
    if (before !== undefined) {
      throw invalid(
        line,
        `the name ${shownKey(name)} is also on line ${before}; remove one of them`,
      );
    }
    lines.set(name, line);
  }
  return { kind: "map", members };
}

export function keysOfTree(root: Tree, notes: Notes): readonly ImportedKey[] {
  if (root.kind !== "map" && root.kind !== "list") {
    throw invalid(1, "it must have names with values, not a single value");
  }
  const keys: ImportedKey[] = [];
  const used = { nodes: 0, bytes: 0 };
  function walk(path: string, { line, tree }: Member, depth: number): void {
    if (++used.nodes > NODES_MAX || used.bytes > BYTES_MAX || depth > DEPTH_MAX) {
      throw invalid(
        line,
        `there must be at most ${NODES_MAX} values, of ${BYTES_MAX} bytes in all, and ${DEPTH_MAX} levels`,
      );
    }
    if ("members" in tree && tree.members.length > 0) {
      if (tree.kind === "list") notes.add("each item of a list gets a key, numbered from 0", path);
      for (const member of tree.members) walk(`${path}/${member.name}`, member, depth + 1);
      return;
    }
    if (tree.kind === "null")
      notes.add("Caucus has no null, so it is stored as the text that is written", path);
    if ("members" in tree) notes.add("empty lists and maps are stored as the text [] and {}", path);
    const [key, value] = [exactBytes(path, "utf-8"), leafBytes(tree)];
    if (key === undefined || value === undefined)
      throw invalid(line, "it has half a surrogate pair, which UTF-8 can't hold");
    used.bytes += key.length + value.length;
    keys.push({ number: line, key, value });
  }
  for (const member of root.members) walk(member.name, member, 1);
  return keys;
}

function leafBytes(tree: Tree): Buffer | undefined {
  if (tree.kind === "bytes") return tree.bytes;
  return exactBytes("text" in tree ? tree.text : tree.kind === "map" ? "{}" : "[]", "utf-8");
}
