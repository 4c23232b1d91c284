/**
 * Makes 200 conditional puts a second, answered or not, between its parent's `begin` and `end`. Each is
 * timed from when it was due until its answer arrives, and until its event does.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { assert } from "@caucus/base";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";

const INTERVAL_MS = 5;
const PREFIX = "/registry/leases/";

const client = new KvClient(Number(process.argv[2]));
const awaited = new Map<string, () => void>();
const [answer, event, record] = [new Fields(), new Fields(), new Fields()];
const watch = client.open("Watch");
const lost = (): void => assert(false, "the bystander's watch has ended");
watch?.listen({
  reserve: () => true,
  message(bytes) {
    answer.read(bytes, (field) => {
      if (field !== 11) return;
      const key = Buffer.from(record.within(event.within(answer, 11), 2).bytes(1)).toString();
      awaited.get(key)?.();
      assert(awaited.delete(key), "an event has come twice");
    });
    if (answer.number(3) === 1) process.send?.([]);
    if (answer.number(4) === 1) lost();
  },
  ended: lost,
  closed: lost,
});
watch?.send([message(message(PREFIX, `${PREFIX}~`))]);

async function create(key: string, dueMs: number): Promise<[number, number]> {
  const seen = new Promise<number>((resolve) => awaited.set(key, () => resolve(performance.now())));
  const isAbsent = message(0, 2, key, undefined, undefined, 0);
  const put = message(undefined, message(key, "x".repeat(100)));
  assert((await client.ask("Txn", message(isAbsent, put))).number(2) === 1, "a put has failed");
  return [performance.now() - dueMs, (await seen) - dueMs];
}

let isOn = false;
process.on("disconnect", () => process.exit());
process.on("message", (word) => {
  isOn = word === "begin";
});
for (let keys = 0; ; ) {
  await once(process, "message");
  const puts: Promise<[answerMs: number, eventMs: number]>[] = [];
  for (let dueMs = performance.now(); isOn || puts.length === 0; dueMs += INTERVAL_MS) {
    while (performance.now() < dueMs) await sleep(Math.max(1, dueMs - performance.now()));
    puts.push(create(`${PREFIX}${keys++}`, dueMs).catch(() => [-1, -1]));
  }
  const times = await Promise.all(puts);
  const sorted = (at: 0 | 1): number[] =>
    times.map((each) => each[at]).sort((left, right) => left - right);
  process.send?.({ answersMs: sorted(0), eventsMs: sorted(1) });
}
