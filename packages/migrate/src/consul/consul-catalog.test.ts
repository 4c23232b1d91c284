import assert from "node:assert/strict";
import { test } from "node:test";
import { Notes } from "../formats/notes.ts";
import { readCatalog } from "./consul-catalog.ts";
import type { ConsulReader } from "./consul-reader.ts";

const NODES = [
  { Node: "plain", Address: "10.0.0.1" },
  { Node: "by-url", Address: "https://db.example" },
];
const Services = {
  a: { ID: "a", Service: "web", Address: "10.0.0.2" },
  b: { ID: "b", Service: "web", Address: "grpc://10.0.0.2:9000" },
};
const reader = {
  async *objects(path: string) {
    if (path.startsWith("catalog/nodes")) yield* NODES;
  },
  json: async () => ({ Services }),
} as unknown as ConsulReader;

test("V27: an import that holds a level leaves behind what needs a later one, and says so", async () => {
  assert.equal((await readCatalog(reader, new Notes())).length, 6);
  const notes = new Notes();
  const held = await readCatalog(reader, notes, 12);
  assert.deepEqual(
    held.map((command) => ("registration" in command ? command.registration.id : command.kind)),
    ["claim-node", "a"],
  );
  assert.match(
    `${notes.losses.services}`,
    /needs state level 13.*plain\/b.*a node with its services.*by-url/s,
  );
});
