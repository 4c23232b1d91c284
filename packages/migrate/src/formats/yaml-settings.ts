/** Reads YAML without guessing types, so that `no`, `010` and `2026-01-02` stay as they are written. */
import {
  isAlias,
  isMap,
  isScalar,
  LineCounter,
  type ParsedNode,
  parseAllDocuments,
  type Scalar,
  type YAMLMap,
} from "yaml";
import { exactBytes, invalid, shownKey } from "./imported-keys.ts";
import { DEPTH_MAX, type Member, mapOf, type Tree } from "./settings-tree.ts";

const KNOWN_TAG =
  /^(!|tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|binary|map|seq|merge))$/;
const NULL = /^(|~|null|Null|NULL)$/;
const MERGED_MEMBERS_MAX = 2_000_000;

export function yamlTree(text: string): Tree {
  const lineCounter = new LineCounter();
  // The library's own search for repeated names takes quadratic time.
  const options = {
    schema: "failsafe",
    resolveKnownTags: false,
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter,
  } as const;
  const reader = new YamlReader(lineCounter);
  const roots = parseAllDocuments(text, options).flatMap(({ contents, errors: [error] }) => {
    if (error === undefined)
      return contents === null || (isScalar(contents) && contents.value === "") ? [] : [contents];
    const { col, line } = lineCounter.linePos(error.pos[0]);
    const hasNoBreak = text.split("\n")[line - 1]?.includes("\u00a0");
    const hint = hasNoBreak ? "; the line has a no-break space, as text from a web page may" : "";
    // After a colon, the library quotes the input.
    throw invalid(
      line,
      `it is not valid YAML at column ${col}: ${error.message.split(": ")[0]}${hint}`,
    );
  });
  const [root, second] = roots;
  if (second !== undefined) {
    throw invalid(
      reader.lineOf(second),
      "a second document begins; import each one with a --prefix of its own",
    );
  }
  return root === undefined ? mapOf([]) : reader.treeOf(root, 0);
}

class YamlReader {
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, Tree>();
  #merged = 0;

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  lineOf(node: ParsedNode): number {
    return this.#lines.linePos(node.range[0]).line;
  }

  treeOf(node: ParsedNode | null, depth: number): Tree {
    if (node === null) return { kind: "null", text: "" };
    const line = this.lineOf(node);
    if (depth > DEPTH_MAX) throw invalid(line, `there must be at most ${DEPTH_MAX} levels`);
    if (isAlias(node)) {
      const tree = this.#anchors.get(node.source);
      if (tree !== undefined) return tree;
      throw invalid(
        line,
        "an alias must name an anchor that ends before it; text that begins with * needs quotes",
      );
    }
    if (node.tag !== undefined && !KNOWN_TAG.test(node.tag)) {
      throw invalid(
        line,
        `the tag ${shownKey(node.tag)} has a meaning only for another program; text that begins with ! needs quotes`,
      );
    }
    if (node.anchor !== undefined) this.#anchors.delete(node.anchor);
    let tree: Tree;
    if (isScalar(node)) tree = scalarOf(node, line);
    else if (isMap(node)) tree = this.#mapOf(node as YAMLMap.Parsed, depth);
    else {
      const members = (node.items as ParsedNode[]).map((item, at) => ({
        name: `${at}`,
        line: this.lineOf(item),
        tree: this.treeOf(item, depth + 1),
      }));
      tree = { kind: "list", members };
    }
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  /** What `<<` merges in gives way to the map's own names, and to earlier merges. */
  #mapOf(map: YAMLMap.Parsed, depth: number): Tree {
    const members: Member[] = [];
    const merges: Member[] = [];
    for (const { key, value } of map.items) {
      const line = this.lineOf(key);
      const name = this.treeOf(key, depth + 1);
      if (!("text" in name))
        throw invalid(line, "a name must be text; a template such as {{ x }} needs quotes");
      const isMerge = isScalar(key) && key.type === "PLAIN" && name.text === "<<";
      (isMerge ? merges : members).push({
        name: name.text,
        line,
        tree: this.treeOf(value, depth + 1),
      });
    }
    const names = new Set(members.map(({ name }) => name));
    for (const { line, tree } of merges.flatMap((one) =>
      one.tree.kind === "list" ? one.tree.members : [one],
    )) {
      if (tree.kind !== "map")
        throw invalid(line, "<< must be followed by a map, or a list of maps");
      this.#merged += tree.members.length;
      if (this.#merged > MERGED_MEMBERS_MAX)
        throw invalid(line, `at most ${MERGED_MEMBERS_MAX} values can be merged`);
      for (const member of tree.members) {
        if (!names.has(member.name)) members.push(member);
        names.add(member.name);
      }
    }
    return mapOf(members);
  }
}

function scalarOf({ source, tag, type }: Scalar.Parsed, line: number): Tree {
  if (tag?.endsWith(":binary")) {
    const bytes = exactBytes(source.replaceAll(/\s/g, ""), "base64");
    if (bytes === undefined) throw invalid(line, "!!binary must be followed by base64");
    return { kind: "bytes", bytes };
  }
  const isNull = tag === undefined ? type === "PLAIN" && NULL.test(source) : tag.endsWith(":null");
  return { kind: isNull ? "null" : "text", text: source };
}
