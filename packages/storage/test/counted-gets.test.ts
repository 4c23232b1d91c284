/** A get that only counts asks the engine, which lacks the writes that are on their way to it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import * as kv from "@caucus/kv";
import { openMemoryStorage, openStorage } from "@caucus/storage";
import { ENGINES, stateStoreAccess } from "./harness.ts";
import { inDirectory } from "./with-storage.ts";

const KEYS = 1_300;
/** As text, RocksDB can't tell these apart. */
const ENDINGS = ["\xfe", "\xff", "\xef\xbf\xbd"];

function keyOf(number: number, ending = ""): Uint8Array {
  return new Uint8Array(Buffer.from(`${number}`.padStart(4, "0") + ending, "latin1"));
}

function putOf(key: Uint8Array): kv.KeyOperation {
  return { kind: "put", key, value: Uint8Array.of(1), lease: 0n, returnPrevious: false };
}

function txnOf(success: readonly kv.KeyOperation[]): kv.Txn {
  return { kind: "transact", conditions: [], success, failure: [] };
}

/** Applies the commands as one batch, and returns their results as bytes. */
function apply(store: kv.StateStore, commands: readonly kv.Command[]): Buffer[] {
  const pending = new kv.PendingState(store);
  const results = commands.map((command) => {
    const outcome = kv.applyEnvelope(pending, kv.encodeEnvelope({ command, session: undefined }));
    assert.ok(outcome.kind === "applied" && outcome.result.kind !== "refused");
    return Buffer.from(kv.encodeResult(outcome.result));
  });
  // The engine gets such a write only in a later turn.
  (store.writeBehind ?? store.write).call(store, pending.changes());
  return results;
}

function fill(store: kv.StateStore, level: number): void {
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    apply(store, [{ kind, level, members: ["a"] }]);
  for (let first = 0; first < KEYS; first += 100)
    apply(store, [txnOf(Array.from({ length: 100 }, (_, at) => putOf(keyOf(first + at))))]);
}

for (const engine of ENGINES) {
  test(
    `K62: on ${engine}, a get counts the keys that it would decode below level 16`,
    needs(engine),
    () =>
      inDirectory(async (directory) => {
        const storage = await openStorage({ directory, engine, label: 1 });
        const [access, plain] = [
          stateStoreAccess(storage),
          openMemoryStorage({ label: 1 }).stateStore,
        ];
        const rng = createSeededRng(1);
        const below = (end: number): number => nextInteger(rng, end);
        const get = (): kv.GetKeys => ({
          kind: "get",
          keys: { from: keyOf(below(600)), to: below(2) ? keyOf(600 + below(700)) : undefined },
          revision: undefined,
          returns: below(2) ? "count" : "records",
          limit: below(3),
        });
        const change = (): kv.KeyOperation => {
          const [kind, at] = [below(10), below(KEYS)];
          if (kind < 6) return putOf(keyOf(at));
          if (kind < 9) return putOf(keyOf(at - (at % 25), ENDINGS[below(3)]));
          const keys = { from: keyOf(at), to: keyOf(at + 1 + below(4)) };
          return { kind: "delete", keys, returnPrevious: false };
        };
        const compare = (...batch: kv.Txn[]): void =>
          assert.deepEqual(apply(access.store, batch), apply(plain, batch));
        try {
          fill(access.store, kv.STATE_LEVEL.countedKeys);
          fill(plain, kv.STATE_LEVEL.countedKeys - 1);
          for (const ending of ENDINGS) {
            await access.flush();
            compare(txnOf([putOf(keyOf(600, ending))]));
            compare(txnOf([{ ...get(), keys: { from: keyOf(590), to: keyOf(610) }, limit: 1 }]));
          }
          for (let round = 0; round < 120; round++) {
            if (round % 2 === 0) await access.flush();
            compare(txnOf([get(), change(), txnOf([get()])]), txnOf([get(), change()]));
          }
        } finally {
          await storage.close();
        }
      }),
  );
}
