/** Reads JSON as a syntax tree, because `JSON.parse` rounds numbers and drops a name that is repeated. */
import { parse, type ValueNode } from "@humanwhocodes/momoa";
import { invalid } from "./imported-keys.ts";
import { DEPTH_MAX, mapOf, type Tree } from "./settings-tree.ts";

/** Allows comments and trailing commas, as many configurations have them. */
export function jsonTree(text: string): Tree {
  function treeOf(node: ValueNode, depth: number): Tree {
    const { end, start } = node.loc;
    if (depth > DEPTH_MAX) throw invalid(start.line, `there must be at most ${DEPTH_MAX} levels`);
    switch (node.type) {
      case "Object":
        return mapOf(
          node.members.map(({ loc, name, value }) => ({
            name: name.type === "String" ? name.value : name.name,
            line: loc.start.line,
            tree: treeOf(value, depth + 1),
          })),
        );
      case "Array":
        return {
          kind: "list",
          members: node.elements.map(({ loc, value }, at) => ({
            name: `${at}`,
            line: loc.start.line,
            tree: treeOf(value, depth + 1),
          })),
        };
      case "String":
        return { kind: "text", text: node.value };
      default:
        return {
          kind: node.type === "Null" ? "null" : "text",
          text: text.slice(start.offset, end.offset),
        };
    }
  }
  return treeOf(parsed(text), 0);
}

function parsed(text: string): ValueNode {
  try {
    return parse(text, { mode: "jsonc", allowTrailingCommas: true }).body;
  } catch (thrown) {
    if (thrown instanceof RangeError) throw invalid(1, `there must be at most ${DEPTH_MAX} levels`);
    // The parser's message may quote a value.
    const {
      column = 1,
      line = 1,
      offset = 0,
    } = thrown as Partial<Record<"line" | "column" | "offset", number>>;
    const where = text.slice(offset).trim() === "" ? "it ends too early" : `see column ${column}`;
    throw invalid(
      line,
      `it must be one JSON document, with names and text in double quotes; ${where}`,
    );
  }
}
