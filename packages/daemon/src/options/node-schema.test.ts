import assert from "node:assert/strict";
import { test } from "node:test";
import { type AnySchema, parseOptions } from "@caucus/cli-base";
import { checkNodeOptions, NODE_GROUPS, NODE_SCHEMA } from "./node-schema.ts";

function problemOf(line: string): string | undefined {
  const parsed = parseOptions(NODE_SCHEMA, line.split(" "));
  assert.ok(parsed.kind === "values", line);
  try {
    checkNodeOptions(parsed.values);
    return undefined;
  } catch (thrown) {
    return (thrown as Error).message.split(";")[0];
  }
}

test("each option is in one group, and each rule names an option that exists", () => {
  const schema: AnySchema = NODE_SCHEMA;
  assert.deepEqual(
    NODE_GROUPS.flatMap((group) => Object.keys(group.schema)),
    Object.keys(schema),
  );
  const named = Object.values(schema).flatMap(({ excludes = [], requires = [] }) => [
    ...excludes,
    ...requires,
  ]);
  assert.ok(named.length > 0);
  assert.deepEqual(
    named.filter((field) => !(field in schema)),
    [],
  );
});

test("a broken rule is refused with the names of both options", () => {
  for (const [line, problem] of [
    ["--zone a", "--zone needs --id N: without an id, a node is an agent"],
    ["--id 1 --agent-token-file t", "--agent-token-file is for nodes without --id"],
    ["--id 1 --jwt-keys-file k", "--jwt-keys-file needs --jwt-issuer and --jwt-audience"],
    ["--id 1 --plain-http-networks ::/0", "--plain-http-networks is for nodes without --id"],
    ["--id 1 --backup-keep 3", "--backup-keep needs --backup-dir"],
    ["--dns-role reader", "--dns-role needs --dns-addr"],
    [
      "--id 1 --etcd-addr a:1 --etcd-client-cert-auth",
      "--etcd-client-cert-auth needs --client-ca-file",
    ],
    ["--no-gossip --phi-threshold 9", "--phi-threshold can't be used with --no-gossip"],
  ] as const)
    assert.equal(problemOf(line), problem);
});

test("an option at its default asks for nothing", () => {
  for (const line of [
    "--id 1 --backup-keep 7 --audit-level admin",
    "--bootstrap=false --standby=false",
    "--no-gossip --seed a:1 --cluster-id testing",
  ])
    assert.equal(problemOf(line), undefined);
});

test("an agent is not asked for an option that only members take", () => {
  assert.equal(problemOf("--jwt-issuer a --backup-keep 3 --audit-level writes"), undefined);
});
