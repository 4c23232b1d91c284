/** `caucus` and `etcdctl` on one node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { type CaucusProcess, runCommand, startCaucus, startProgram } from "@caucus/cli/testing";

const { skip } = needs("etcdctl");

test("E1: etcdctl and caucus share keys, and their locks exclude each other", {
  skip,
}, async () => {
  const [address, ofEtcd] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const options = ["--id=1", "--bootstrap-expect=1", "--storage=memory"];
  await using _node = startCaucus([
    "node",
    ...options,
    `--listen=${address}`,
    `--etcd-addr=${ofEtcd}`,
  ]);
  const environment = { CAUCUS_ENDPOINT: `${address}` };
  const etcdctl = (...argv: string[]): CaucusProcess =>
    startProgram("etcdctl", [`--endpoints=${ofEtcd}`, ...argv]);
  const printed = async (...argv: string[]): Promise<string> => {
    const child = etcdctl(...argv);
    await child.ended;
    return child.printed();
  };
  const hasClaims = (count: number): Promise<unknown> =>
    eventually(`${count} claims`, async () =>
      (await printed("get", "L/", "--prefix", "-w=json")).includes(`"count":${count}}`),
    );
  await eventually(
    "it serves",
    async () => (await runCommand(["kv", "put", "a", "b"], { environment })).code === 0,
  );
  assert.equal(await printed("get", "a"), "a\nb\n");
  // Only a list of members with the right addresses lets this find the node.
  assert.match(
    await printed("endpoint", "health", "--cluster"),
    new RegExp(`^http://${ofEtcd} is healthy`),
  );

  await using first = etcdctl("lock", "L");
  await first.saw(/^L\//);
  await using second = startCaucus(["lock", "L"], environment);
  await hasClaims(2);
  await using third = etcdctl("lock", "L");
  await hasClaims(3);
  assert.deepEqual([second.output().out, third.output().out], ["", ""]);
  first.child.kill("SIGINT");
  await second.saw(/\d/);
  await hasClaims(2);
  assert.equal(third.output().out, "");
  second.child.kill("SIGINT");
  await third.saw(/^L\//);
  assert.equal((await runCommand(["lock", "L", "--wait-ms=0"], { environment })).code, 11);
});
