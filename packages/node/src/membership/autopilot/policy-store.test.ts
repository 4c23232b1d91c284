import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { wrapCommand } from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine } from "../../replica/kv-state-machine.ts";
import type { WriteOutcome } from "../../requests/write-reply.ts";
import { PolicyStore } from "./policy-store.ts";

/** A leader whose writes are applied only when the test calls `apply`. */
function createStore(): { readonly store: PolicyStore; readonly apply: () => Promise<void> } {
  const { stateStore: state } = openMemoryStorage({ label: 1 });
  const machine = new KvStateMachine(state);
  const waiting: (() => void)[] = [];
  let index = 0;
  const store = new PolicyStore({
    state,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    writes: {
      submit({ data }, done) {
        waiting.push(() => {
          index += 1;
          const configuration = EMPTY_CONFIGURATION;
          const meta = { index, term: 1, configuration, configurationIndex: 0 };
          const command = wrapCommand(data, {});
          const entry = { index, term: 1, kind: "command", data: command } as const;
          const [result] = machine.apply([{ entry, meta }]);
          done({ kind: "applied", index, term: 1, result } as WriteOutcome);
        });
      },
    },
  });
  const apply = async (): Promise<void> => {
    for (let run = waiting.shift(); run !== undefined; run = waiting.shift()) run();
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { store, apply };
}

const refused = new CaucusError("conflict", "another change is in progress", {
  outcome: "not_applied",
});

test("N28: a refused change does not readmit what another one has removed meanwhile", async () => {
  const { store, apply } = createStore();
  let refuse: (error: Error) => void = () => {};
  const removal = store.pausing([4], async () => "removed");
  const failing = store.pausing([1, 4], () => new Promise((_done, reject) => (refuse = reject)));
  await apply();
  assert.equal(await removal, "removed");
  refuse(refused);
  await assert.rejects(Promise.all([failing, apply().then(apply)]), /another change/);
  await apply();
  assert.deepEqual(store.current.paused, [4]);
});

test("N28: a change that fails alone leaves no label paused, however many had asked", async () => {
  const { store, apply } = createStore();
  const refusals: ((error: Error) => void)[] = [];
  const wait = (): Promise<never> => new Promise((_done, reject) => refusals.push(reject));
  const both = Promise.allSettled([store.pausing([4], wait), store.pausing([4], wait)]);
  await apply();
  for (const refuse of refusals) refuse(refused);
  await apply();
  await apply();
  await both;
  assert.deepEqual(store.current.paused, []);
});
