/** Reads a list of tables, such as `[[services]]`, and holds it against the keys that it may have. */
import { printable } from "@caucus/base";
import type { AST } from "toml-eslint-parser";
import { nearestName } from "../command/nearest-name.ts";
import type { TableKeys, TableListOption } from "./option-schema.ts";

/** A value of TOML with the line on which it begins. */
export type TomlTree = { readonly line: number } & (
  | { readonly kind: "table"; readonly fields: Map<string, TomlTree> }
  | { readonly kind: "list"; readonly items: TomlTree[] }
  | { readonly kind: AST.TOMLValue["kind"]; readonly value: unknown }
);

type Path = readonly (string | number)[];

/** The fields at the top of a document. */
export function treeOf(program: AST.TOMLProgram): ReadonlyMap<string, TomlTree> {
  const root = emptyTable(1);
  for (const node of program.body[0].body) {
    if (node.type === "TOMLKeyValue") addPair(root, node);
    else {
      const table = descend(root, node.resolvedKey, emptyTable(node.loc.start.line));
      for (const pair of node.body) addPair(table, pair);
    }
  }
  return root.fields;
}

function emptyTable(line: number): Extract<TomlTree, { kind: "table" }> {
  return { kind: "table", line, fields: new Map() };
}

function addPair(table: TomlTree, { key, value }: AST.TOMLKeyValue): void {
  const path = key.keys.map((part) => (part.type === "TOMLBare" ? part.name : part.value));
  descend(table, path, valueTree(value));
}

/** Returns what is at the path, which becomes `leaf` if there was nothing. The parser has refused conflicts. */
function descend(root: TomlTree, path: Path, leaf: TomlTree): TomlTree {
  const { line } = leaf;
  let tree = root;
  for (const [at, step] of path.entries()) {
    const isList = typeof path[at + 1] === "number";
    const between: TomlTree = isList ? { kind: "list", line, items: [] } : emptyTable(line);
    let next = at === path.length - 1 ? leaf : between;
    if (tree.kind === "list") {
      next = tree.items[Number(step)] ?? next;
      tree.items[Number(step)] = next;
    } else if (tree.kind === "table") {
      next = tree.fields.get(String(step)) ?? next;
      tree.fields.set(String(step), next);
    }
    tree = next;
  }
  return tree;
}

function valueTree(node: AST.TOMLContentNode): TomlTree {
  const { line } = node.loc.start;
  if (node.type === "TOMLValue") return { kind: node.kind, line, value: node.value };
  if (node.type === "TOMLArray") return { kind: "list", line, items: node.elements.map(valueTree) };
  const table = emptyTable(line);
  for (const pair of node.body) addPair(table, pair);
  return table;
}

export class TableProblem extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/**
 * Each table as JSON. `outside`: the keys that belong above the first heading.
 * @throws TableProblem
 */
export function tableTexts(
  name: string,
  tree: TomlTree,
  spec: TableListOption,
  outside: ReadonlySet<string>,
): readonly string[] {
  const tables = jsonOf(name, tree, [spec.keys], outside) as readonly object[];
  for (const [at, table] of tables.entries()) {
    const problem = spec.problemOf(table, tables.slice(0, at));
    const { line } = (tree.kind === "list" && tree.items[at]) || tree;
    if (problem !== undefined) throw new TableProblem(line, `[[${name}]]: ${printable(problem)}`);
  }
  return tables.map((table) => JSON.stringify(table));
}

const NAMES: Readonly<Record<string, string>> = {
  string: "a string",
  integer: "an integer",
  float: "a fraction",
  boolean: "true or false",
  table: "a table",
  list: "a list",
  strings: "a list of strings",
  pairs: "a table of strings",
};

/** Messages name no value, because that of a header may be a credential. */
function jsonOf(
  path: string,
  tree: TomlTree,
  wanted: TableKeys[string],
  outside: ReadonlySet<string>,
): unknown {
  if (wanted === tree.kind && "value" in tree) return tree.value;
  if (wanted === "strings" && tree.kind === "list") {
    return tree.items.map((item) => jsonOf(`an item of ${path}`, item, "string", outside));
  }
  if (wanted === "pairs" && tree.kind === "table") {
    const pairs = [...tree.fields].map(([key, field]) => [
      key,
      jsonOf(`${path}.${key}`, field, "string", outside),
    ]);
    return Object.fromEntries(pairs);
  }
  const isTable = (item: TomlTree) => item.kind === "table";
  if (typeof wanted === "object" && tree.kind === "list" && tree.items.every(isTable)) {
    const fieldJson = ([key, field]: [string, TomlTree]): [string, unknown] => {
      const type = Object.hasOwn(wanted[0], key) ? wanted[0][key] : undefined;
      if (type !== undefined) return [key, jsonOf(`${path}.${key}`, field, type, outside)];
      throw new TableProblem(field.line, unknownKey(path, key, Object.keys(wanted[0]), outside));
    };
    return tree.items.map((item) => Object.fromEntries([...item.fields].map(fieldJson)));
  }
  const allowed =
    typeof wanted === "string" ? NAMES[wanted] : `tables that each begin with [[${path}]]`;
  const message = `${path.slice(0, 200)} must be ${allowed}, not ${NAMES[tree.kind] ?? "a date or time"}`;
  throw new TableProblem(tree.line, printable(message));
}

function unknownKey(
  path: string,
  key: string,
  known: readonly string[],
  outside: ReadonlySet<string>,
): string {
  const nearest = known.find((name) => name === `${key}_ms`) ?? nearestName(key, known);
  const hint =
    nearest !== undefined
      ? `did you mean ${nearest}?`
      : `known: ${known.join(", ")}${outside.has(key) ? `; the node's own ${key} must be above the first section` : ""}`;
  return `unknown key ${printable(key.slice(0, 100))} in [[${path}]]; ${hint}`;
}
