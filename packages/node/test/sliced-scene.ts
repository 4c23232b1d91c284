import { encodeUtf8 } from "@caucus/base";
import {
  type Command,
  currentRevision,
  encodeSliced,
  type KeyRange,
  mayBeSliced,
  prefixEnd,
  type StateStore,
  wrapCommand,
} from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine, type StateMachineOptions } from "../src/replica/kv-state-machine.ts";

export const under = (prefix: string): KeyRange => ({
  from: encodeUtf8(prefix),
  to: prefixEnd(encodeUtf8(prefix)),
});
export const putOf = (key: string): Extract<Command, { kind: "put" }> => ({
  kind: "put",
  key: encodeUtf8(key),
  value: encodeUtf8(key),
});
export const slice = (keysMax: number): Command => ({ kind: "continue-deletion", keysMax });

type Apply = (...commands: Command[]) => number;

/** A store with an open deletion of so many keys under `k/`, and one later put. */
export function sceneOf(
  keys: number,
  options: StateMachineOptions = {},
  prepare?: (apply: Apply) => void,
): { apply: Apply; state: StateStore; revision: number } {
  const state = openMemoryStorage({ label: 1 }).stateStore;
  const machine = new KvStateMachine(state, options);
  /** Returns how many of the commands were applied as one batch. */
  const apply = (...commands: Command[]): number => {
    const entries = commands.map((command, place) => {
      const index = machine.appliedIndex + 1 + place;
      const slicing = mayBeSliced(command) ? { keysMax: 1, countedBytes: undefined } : undefined;
      const data = wrapCommand(encodeSliced(command, undefined, slicing), {});
      const meta = { index, term: 1, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
      return { entry: { kind: "command", index, term: 1, data } as const, meta };
    });
    return machine.apply(entries).length;
  };
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    apply({ kind, level: 14, members: ["a"] });
  for (let first = 0; first < keys; first += 1_000) {
    const names = Array.from({ length: Math.min(1_000, keys) }, (_, at) => `k/${first + at}`);
    apply({ kind: "batch", operations: names.map(putOf) });
  }
  prepare?.(apply);
  apply({ kind: "delete-range", ...under("k/") }, putOf("other"));
  return { apply, state, revision: currentRevision(state) - 1 };
}
