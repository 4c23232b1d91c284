/** A read from a database makes a copy of the value, and a member can have 65,536 waits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { eventually } from "@caucus/base/testing";
import { startRegistryNode } from "./registry-node.ts";

for (const path of ["/v1/kv/k?raw&index=INDEX", "/api/kv/k?wait=60s"]) {
  test(`H156: ${path} does not hold the old value while it waits`, async () => {
    await using member = await startRegistryNode();
    const { metrics, service } = member.node;
    const { server } = member.api;
    const put = (body: string) => server.inject({ method: "PUT", url: "/v1/kv/k", body });
    await put("old");
    const index = (await server.inject("/v1/kv/k")).headers["x-consul-index"];
    const values: WeakRef<Uint8Array>[] = [];
    const get = service.get.bind(service);
    service.get = async (...args) => {
      const reading = structuredClone(await get(...args));
      if (reading.record) values.push(new WeakRef(reading.record.value));
      return reading;
    };

    const answer = fetch(`http://127.0.0.1:${member.port}${path.replace("INDEX", `${index}`)}`);
    await eventually("the read waits", () => metrics.counts().watches.open === 1);
    await nextTurn();
    setFlagsFromString("--expose-gc");
    runInNewContext("gc()");
    setFlagsFromString("--no-expose-gc");
    const held = values.map((value) => value.deref() !== undefined);
    await put("new");
    assert.equal(await (await answer).text(), "new");
    assert.deepEqual(held, [false]);
  });
}
