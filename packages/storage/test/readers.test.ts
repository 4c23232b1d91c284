import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, needs } from "@caucus/base/testing";
import type { OpenedStorage } from "@caucus/storage";
import { settled, stateStoreAccess } from "./harness.ts";
import { COUNTER, DATA } from "./reader-tasks.ts";
import { flush, records, withStorage } from "./with-storage.ts";

async function open({ readers }: OpenedStorage, name: string) {
  assert.ok(await readers?.start());
  const functions = [{ module: import.meta.resolve("./reader-tasks.ts"), name }];
  return readers?.open({ functions, input: undefined }, () => {}) ?? assert.fail();
}

for (const engine of ["rocksdb", "lmdb"] as const) {
  test(
    `S40: on ${engine}, a step reads one state while keys come and go among many deleted ones`,
    needs(engine),
    () =>
      withStorage(engine, async (storage) => {
        const all = records(20_000, 1, 1);
        const live = new Set<number>();
        const counter = () => ({ key: COUNTER, value: new Uint8Array(live.size) });
        storage.stateStore.write(all);
        storage.stateStore.write([...all.map(({ key }) => ({ key, value: undefined })), counter()]);
        await flush(storage);
        const job = await open(storage, "COUNTS");
        const seen = new Set<unknown>();
        for (let step = 0; step < 150; step++) {
          const reading = job.step();
          if (step % 2 === 0) await sleep(1);
          const at = ((step * 37) % 100) * 200;
          const { key, value } = all[at] ?? assert.fail();
          if (!live.delete(at)) live.add(at);
          storage.stateStore.write([{ key, value: live.has(at) ? value : undefined }, counter()]);
          const counts = Object((await reading).reply).value;
          assert.equal(new Set(counts).size, 1, String(counts));
          seen.add(counts[0]);
        }
        assert.ok(seen.size > 10);
      }),
  );

  test(
    `S41: on ${engine}, a reader that dies fails its jobs, and the storage goes on`,
    needs(engine),
    () =>
      withStorage(engine, async (storage) => {
        const [other, dying] = [await open(storage, "COUNTS"), await open(storage, "DIES")];
        await assert.rejects(dying.step(), { code: "unavailable" });
        await assert.rejects(other.step(), /a reader thread has failed/);
        storage.stateStore.write(records(1, 1, 1));
        await flush(storage);
        assert.equal(
          storage.stateStore.scan({ from: Uint8Array.of(1), to: undefined, limit: 9 }).length,
          1,
        );
      }),
  );

  test(
    `S41, S42: on ${engine}, a job is stale once a state is installed, and a reader ends within a step when the storage closes`,
    needs(engine),
    () =>
      withStorage(engine, async (storage) => {
        const earlier = await open(storage, "COUNTS");
        assert.equal((await earlier.step()).isStale, false);
        const install = storage.stateStore.beginInstall();
        await settled((done) => install.put(records(3, 1, 1), done));
        await settled((done) => install.seal(done));
        await stateStoreAccess(storage).flip(install);
        assert.equal((await earlier.step()).isStale, true);
        const job = await open(storage, "COUNTS");
        const { isStale, reply } = await job.step();
        assert.deepEqual([isStale, Object(reply).value[1]], [false, 3]);
        await Promise.all([assert.rejects(job.step(), /is closing/), storage.close()]);
        assert.equal(await storage.readers?.start(), false);
      }),
  );
}

test(
  "S40: long scans give keys of any bytes unchanged, and of one point in time",
  needs("rocksdb"),
  () =>
    withStorage("rocksdb", async (storage) => {
      const stored: string[] = [];
      const put = (...names: (string | number[])[]) => {
        const keys = names.map((name) =>
          Uint8Array.of(...DATA.from, ...Buffer.from(name as string)),
        );
        stored.push(...keys.map((key) => Buffer.from(key).toString("hex")));
        storage.stateStore.write(keys.map((key) => ({ key, value: key })));
      };
      const job = await open(storage, "KEYS");
      const read = async () => Object((await job.step()).reply).value;
      put(...Array.from({ length: 100 }, (_, at) => `k${at}`));
      // Of these, only the first are UTF-8 that survives as text.
      for (const names of [["k3ü", "k3😀", "k4\0", "\ufeff"], ["k7\ufffd"], [[0x6b, 0x35, 0xff]]]) {
        for (let step = 0; step < 20; step++) {
          const reading = read();
          put(`a${stored.length}`);
          const [before, after] = await reading;
          assert.deepEqual(after, before);
        }
        put(...names);
        await flush(storage);
        assert.deepEqual(
          (await read())[0],
          stored.toSorted((a, b) => (a < b ? -1 : 1)),
        );
      }
    }),
);

for (const engine of ["rocksdb", "lmdb"] as const) {
  test(
    `S41: on ${engine}, a reader ends when it has been idle, but not while a job is open`,
    needs(engine),
    (t) =>
      withStorage(engine, async (storage) => {
        const intervals = t.mock.method(globalThis, "setInterval");
        const job = await open(storage, "COUNTS");
        const lookLater = () => {
          const now = t.mock.method(performance, "now", () => Number.MAX_SAFE_INTEGER);
          Object(intervals.mock.calls[0]).arguments[0]();
          now.mock.restore();
          return storage.readers?.size;
        };
        assert.equal(lookLater(), 1);
        job.close();
        assert.equal(lookLater(), 0);
        await eventually("another one starts", () => storage.readers?.start() ?? false);
      }),
  );
}
