/** Both engines at the limits of what a node asks of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  COMMAND_BYTES_MAX,
  keyAfter,
  OPERATIONS_MAX,
  type StateSnapshot,
  VALUE_BYTES_MAX,
} from "@caucus/kv";
import { batch, ENGINES, settled } from "./harness.ts";
import { flush, inDirectory, records, restOf, whileOpen, withStorage } from "./with-storage.ts";

const EVERYTHING = { from: new Uint8Array(0), to: undefined, limit: 100_000 };

for (const engine of ENGINES) {
  test(`${engine} reads with keys and bounds that are longer than any that it holds`, async () => {
    await withStorage(engine, async (storage) => {
      const { stateStore } = storage;
      const record = { key: new Uint8Array(4_021).fill(1), value: new Uint8Array(0) };
      stateStore.write([record]);
      for (const long of [keyAfter(record.key), new Uint8Array(8_300).fill(1)]) {
        stateStore.write([{ key: long, value: undefined }]);
        await flush(storage);
        assert.equal(stateStore.get(long), undefined);
        assert.deepEqual(stateStore.scan({ ...EVERYTHING, to: long }), [record]);
        assert.deepEqual(stateStore.scan({ ...EVERYTHING, from: long }), []);
      }
      assert.deepEqual(stateStore.scan({ ...EVERYTHING, to: record.key }), []);
    });
  });

  test(`${engine} commits each batch at the limit as one write`, async () => {
    const data = new Uint8Array(COMMAND_BYTES_MAX).fill(7);
    const entries = [1, 2].map((index) => ({ index, term: 1, kind: "command", data }) as const);
    const state = [
      ...records(4, VALUE_BYTES_MAX, 1),
      ...records(3 * OPERATIONS_MAX, 9, 2).slice(4),
    ];
    await inDirectory(async (directory) => {
      await whileOpen(engine, directory, async ({ logStore, meter, stateStore }) => {
        const before = Number(meter?.counts().groups);
        stateStore.write(state);
        // A flush would be a second write, unless the thread happens to take both at once.
        await eventually("the state is written", () => meter?.counts().bytesWaiting === 0);
        assert.equal(meter?.counts().groups, before + 1);
        await settled((done) => logStore.write(batch({ entries }), done));
        assert.equal(meter?.counts().groups, before + 2);
      });
      await whileOpen(engine, directory, ({ logStore, stateStore }) => {
        assert.deepEqual(logStore.entries(1, 3, 2 ** 30), entries);
        assert.deepEqual(stateStore.scan(EVERYTHING), state);
      });
    });
  });

  test(`${engine} serves 400 readers at once, each at its own point in time`, async () => {
    await withStorage(engine, async (storage) => {
      const readers: StateSnapshot[] = [];
      for (let at = 0; at < 400; at++) {
        storage.stateStore.write(records(1, at, at));
        await flush(storage);
        readers.push(storage.stateStore.snapshot());
      }
      for (const [at, reader] of readers.entries()) {
        assert.deepEqual(restOf(reader), records(1, at, at));
      }
    });
  });
}
