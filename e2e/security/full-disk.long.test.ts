/** etcd once skipped the check of rights while its disk was full (etcd#22386). */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { startSecuredNode } from "./secured-node.ts";

test("N150: a full disk changes no right, and rights can still be revoked", async () => {
  await using secured = await startSecuredNode();
  const { asRoot, client, node, root, run } = secured;
  await root.auth.setRole("r", { grants: [{ allow: ["read"], prefix: "a/" }] });
  await root.auth.setRole("w", { grants: [{ allow: ["write", "delete"], prefix: "a/" }] });
  const reader = await root.auth.createToken({ name: "r", roles: ["r"] });
  const writer = await root.auth.createToken({ name: "w", roles: ["w"] });
  const [r, w] = [client(reader.token), client(writer.token)];
  const { id: lease } = await root.leases.grant(600_000);
  await root.write("a/x", "1");
  await root.write("b/x", "1", { lease });
  const attacks: readonly (() => Promise<unknown>)[] = [
    () => r.write("a/x", "2"),
    () => r.delete("a/x"),
    () => w.get("a/x"),
    () => r.list(""),
    () => r.watch({ from: "a/x" })[Symbol.asyncIterator]().next(),
    () => w.transaction().nest(w.transaction().put("b/x", "2")).commit(),
    () => w.transaction().nest(w.transaction().delete("b/x")).commit(),
    () => w.transaction().put("a/x", "2", { previous: true }).commit(),
    () => w.write("a/x", "2", { lease }),
    () => w.transaction().if({ key: "b/x", exists: true }).delete("a/x").commit(),
    () => w.leases.revoke(lease),
    () => w.compact(2),
    () => w.auth.setRole("w", { grants: [{ allow: ["read"], prefix: "" }] }),
    () => w.auth.revokeToken(reader.id),
  ];
  const refusals = (): Promise<string[]> =>
    Promise.all(
      attacks.map((attack) => attack().then(String, (error) => `${error.code} ${error.message}`)),
    );
  const usual = await refusals();
  for (const refusal of usual) assert.match(refusal, /^permission_denied/);

  await node.kill("SIGTERM");
  // No disk has room for this reserve.
  node.flags = [...node.flags, "--disk-reserve-bytes", `${2 ** 52}`];
  await node.start();
  await eventually("a full disk", () => assert.rejects(w.write("a/y", ""), { code: "disk_full" }));
  assert.deepEqual(await refusals(), usual);
  assert.equal((await r.get("a/x"))?.value, "1");
  assert.equal((await run("kv put a/y 1", { CAUCUS_TOKEN: writer.token })).code, 10);
  await assert.rejects(root.leases.grant(1_000), { code: "disk_full" });
  const nested = w.transaction().else().nest(w.transaction().put("a/y", ""));
  await assert.rejects(nested.commit(), { code: "disk_full" });

  await w.delete("a/x");
  await root.leases.revoke(lease);
  assert.deepEqual((await root.list("")).entries, []);
  await root.auth.setRole("r", { grants: [] });
  await assert.rejects(r.get("a/x"), { code: "permission_denied" });
  await asRoot(`auth token revoke ${writer.id}`);
  await assert.rejects(w.delete("a/x"), { code: "unauthenticated" });
});

test(
  "K150, K151: all APIs say how many keys would fit, and the log tells of a compaction",
  needs("curl"),
  async () => {
    const etcdAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
    await using secured = await startSecuredNode("--etcd-addr", etcdAddress);
    const { asRoot, client, endpoint, file, node, root } = secured;
    await root.auth.setRole("w", { grants: [{ allow: ["read", "write", "delete"], prefix: "a" }] });
    const { token } = await root.auth.createToken({ name: "w", roles: ["w"] });
    for (let key = 0; key < 20; key++) await root.write(`a${key}`, "1".repeat(1_000));
    await node.kill("SIGTERM");
    node.flags = [...node.flags, "--disk-reserve-bytes", `${2 ** 52}`];
    await node.start();
    await eventually("a full disk", () =>
      assert.rejects(root.write("b", ""), { code: "disk_full" }),
    );

    const refusal = { code: "disk_full", reason: "deletion_too_large", message: /at most 8 keys/ };
    await assert.rejects(client(token).transaction().delete({ prefix: "a" }).commit(), refusal);
    const usual = [
      "-si",
      "--noproxy",
      "*",
      "--cacert",
      file("ca"),
      "-H",
      `authorization: Bearer ${token}`,
    ];
    const curl = (...more: string[]): string => String(execFileSync("curl", [...usual, ...more]));
    assert.match(curl("-XDELETE", `${endpoint}/v1/kv/a?recurse`), /^\S+ 507.*at most 8 keys/s);
    const range = JSON.stringify({ key: btoa("a"), range_end: btoa("b") });
    const ofEtcd = curl("-d", range, `https://${etcdAddress}/v3/kv/deleterange`);
    assert.match(ofEtcd, /at most 8 keys/);
    assert.match(ofEtcd, /"code":8/);

    assert.match(await asRoot("kv delete --prefix a"), /keys deleted: 20/);
    await eventually("the log", () =>
      /compacted the history at its own revision/.test(node.output),
    );
    await asRoot(`backup ${file("backup")}`);
    await asRoot(`backup verify ${file("backup")}`);
  },
);
