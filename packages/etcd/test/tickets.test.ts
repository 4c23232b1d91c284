import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { type LogFields, silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { contextOf } from "@caucus/node";
import { must } from "./client.ts";
import { startMember } from "./member.ts";
import type { Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { fill, under } from "./writes.ts";

test("slow calls are logged with their client and times, but no key and no watch", async () => {
  const lines: LogFields[] = [];
  const warn = (_message: string, fields: LogFields = {}): void => void lines.push(fields);
  await using member = await startMember({
    server: () => ({ slowRequestMs: 0, logger: { ...silentLogger, warn } }),
  });
  const watcher = member.connect("gateway");
  const watch = watcher.open("Watch");
  watch.send({ create_request: { key: "a" } });
  await watch.next();
  watcher.close();
  await member.isIdle();
  await must(member.connect(), "Put", { key: "hidden" });
  await must(member.connect("gateway"), "Range", { key: "hidden" });
  assert.deepEqual(
    lines.map((line) => [line["route"], line["client"], "quorumMs" in line]),
    [
      ["grpc KV/Put", "127.0.0.1", true],
      ["gateway KV/Range", "127.0.0.1", true],
    ],
  );
  assert.doesNotMatch(JSON.stringify(lines), /hidden/);
});

test("E8: a member that stops finishes a RangeStream", async () => {
  await using member = await startMember();
  await fill(member, "k/", 1_000, 5_000);
  await using raw = await connectRaw(member.port);
  const call = raw.open("RangeStream");
  call.send(under("k/"));
  call.stream.end();
  await once(call.stream, "response");
  void member.etcd.close();
  let keys = 0;
  for await (const { range_response } of call.answers())
    keys += (range_response as Message).kvs?.length ?? 0;
  assert.deepEqual([keys, await call.status()], [1_000, "(0)"]);
});

test("N66: a write that waits for memory fails at its deadline, and is not made later", async (t) => {
  await using member = await startMember();
  const { service } = member.node;
  const write = t.mock.method(service, "write");
  await must(member.connect(), "Put", { key: "a" });
  const [command] = write.mock.calls[0]?.arguments ?? assert.fail();
  let grant = (): void => {};
  const hold = () =>
    new Promise<void>((resolve) => {
      grant = resolve;
    });
  const failures: unknown[] = [];
  service
    .write(command, { timeoutMs: 30, context: Object.assign(contextOf({}), { hold }) })
    .catch(({ outcome }) => failures.push(outcome));
  await eventually("it fails", async () => assert.deepEqual(failures, ["not_applied"]));
  grant();
  await must(member.connect(), "Put", { key: "b" });
  assert.equal((await service.get(Buffer.from("a"))).record?.version, 1);
});
