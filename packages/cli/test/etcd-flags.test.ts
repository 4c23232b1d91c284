import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { close, freePorts, listen } from "@caucus/base/testing";
import { parseOptions } from "@caucus/cli-base";
import { type MemberSettings, NODE_SCHEMA, resolveMemberSettings } from "@caucus/daemon/options";
import { runCommand } from "../testing/run-command.ts";
import { scratchFolder } from "../testing/scratch-node.ts";

function settingsOf(line: string): MemberSettings {
  const parsed = parseOptions(NODE_SCHEMA, ["--id=1", ...line.split(" ")]);
  assert.ok(parsed.kind === "values");
  return resolveMemberSettings(parsed.values, 1, "1.2.3");
}

test("clients of etcd are told an address that they can reach, and that the certificate has", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["--etcd-addr=127.0.0.2:7", "127.0.0.2:7"],
    ["--etcd-addr=0.0.0.0:7 --public-addr=db1:9", "db1:7"],
    ["--etcd-addr=[::]:7 --public-addr=fd00::1", "[fd00::1]:7"],
    ["--etcd-addr=0.0.0.0:7 --public-addr=db1 --etcd-public-addr=kv:8", "kv:8"],
  ];
  for (const [line, expected] of cases) {
    const { addresses, http } = settingsOf(line);
    assert.equal(addresses.publicEtcd, expected);
    assert.ok(http.hosts?.includes(expected.replace(/^\[|\]?:\d+$/g, "")), line);
  }
});

test("the flags of the etcd API reach it, and it is off without an address", () => {
  assert.equal(settingsOf("--bootstrap").etcd, undefined);
  const limits =
    "--etcd-request-bytes-max=2048 --etcd-txn-operations-max=5 --etcd-auth-token-ttl-ms=9000";
  assert.deepEqual(
    settingsOf(`--etcd-addr=127.0.0.1:7 --etcd-version=3.5.1 ${limits} --election-timeout-ms=900`)
      .etcd,
    {
      version: "3.5.1",
      requestBytesMax: 2_048,
      txnOperationsMax: 5,
      authTokenTtlMs: 9_000,
      cutOffMs: 2_700,
      isMemberListOpen: false,
      certificateRole: undefined,
      anonymousRole: undefined,
      requiresCertificate: false,
    },
  );
});

test("a node says which flag of the etcd API is wrong, before it writes anything", async (t) => {
  const folder = scratchFolder(t);
  const [api, free, inUse = 0] = await freePorts(3);
  const taken = await listen(inUse);
  t.after(() => close(taken));
  const member = `--id=1 --data-dir=${folder}`;
  const cases: readonly (readonly [string, number, RegExp])[] = [
    [`--etcd-addr=127.0.0.1:${free}`, 2, /--etcd-addr needs --id/],
    ["--etcd-version=3.5.1", 2, /--etcd-version needs --id/],
    [`${member} --etcd-public-addr=127.0.0.1:${free}`, 2, /needs --etcd-addr/],
    [`${member} --etcd-addr=0.0.0.0:${free}`, 2, /add --etcd-public-addr/],
    [
      `${member} --etcd-addr=0.0.0.0:${free} --etcd-public-addr=127.0.0.1:${free}`,
      2,
      /without a secret, whoever reaches 0\.0\.0\.0/,
    ],
    [`${member} --etcd-addr=127.0.0.1:${free} --etcd-anonymous-role=r`, 2, /role needs a secret/],
    [
      `${member} --etcd-addr=127.0.0.1:${free} --etcd-anonymous-role=r --client-cert-auth`,
      2,
      /can't be used with --client-cert-auth; .* use --etcd-certificate-role/,
    ],
    [`${member} --etcd-addr=127.0.0.1:${inUse}`, 3, /in use .*--etcd-addr/],
    [`${member} --etcd-addr=127.0.0.1:${api}`, 2, /--etcd-addr needs a port of its own/],
    [`${member} --etcd-addr=127.0.0.1:${free} --etcd-version=3.6`, 2, /--etcd-version must/],
  ];
  for (const [line, expected, text] of cases) {
    const ran = await runCommand(["node", `--listen=127.0.0.1:${api}`, ...line.split(" ")]);
    assert.match(ran.err, text);
    assert.equal(ran.code, expected, line);
    assert.deepEqual(readdirSync(folder), [], line);
  }
});
