import assert from "node:assert/strict";
import { test } from "node:test";
import { close, freePortRow, listen } from "@caucus/base/testing";
import { choosePorts } from "./demo-ports.ts";

test("the system chooses the ports for etcd of a demo with ports of its own", async () => {
  const portBase = await freePortRow(3);
  const { api, dns, etcd } = await choosePorts({
    portBase,
    etcdPortBase: undefined,
    dnsPortBase: undefined,
  });
  assert.deepEqual(api, [portBase, portBase + 1, portBase + 2]);
  assert.equal(new Set([...api, ...etcd, ...dns]).size, 9);
});

test("ports for etcd that a flag names are used or refused, never replaced", async () => {
  const portBase = await freePortRow(6);
  const flags = { portBase, etcdPortBase: portBase + 3, dnsPortBase: undefined };
  assert.deepEqual((await choosePorts(flags)).etcd, [portBase + 3, portBase + 4, portBase + 5]);
  await assert.rejects(choosePorts({ ...flags, etcdPortBase: portBase + 2 }), /at least 3 away/);
  const taken = await listen(portBase + 4);
  try {
    await assert.rejects(choosePorts(flags), /in use .* with --etcd-port-base/);
  } finally {
    await close(taken);
  }
});
