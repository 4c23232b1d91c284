/** A state that deletes in tiny slices, and what to compare it by. */
import assert from "node:assert/strict";
import { encodeUtf8, latin1 } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  type CommandResult,
  decodeResult,
  encodeResult,
  encodeSliced,
  type KeyRange,
  KNOWN_STATE_LEVEL,
  type LeaderStamps,
  openDeletion,
  prefixEnd,
  readEvents,
  type SessionTag,
  wrapCommand,
} from "../src/index.ts";
import { recordKind } from "../src/model/key-layout.ts";
import { decodeLease } from "../src/wire/lease-codec.ts";
import { put, SecuredState } from "./secured-state.ts";

export const ALL: KeyRange = { from: new Uint8Array(0), to: undefined };
export const under = (prefix: string): KeyRange => ({
  from: encodeUtf8(prefix),
  to: prefixEnd(encodeUtf8(prefix)),
});
export const deletion = (prefix: string): Command => ({ kind: "delete-range", ...under(prefix) });
export const causeOf = (result: CommandResult): string =>
  result.kind === "deferred"
    ? result.deferral.cause
    : result.kind === "refused"
      ? result.reason
      : "ok";

export interface Sending extends Partial<LeaderStamps> {
  readonly session?: SessionTag;
  readonly countedBytes?: number;
}

/** A range of more than two keys is sliced. */
export class SlicingState extends SecuredState {
  constructor(keys: readonly string[] = [], level: number = KNOWN_STATE_LEVEL) {
    super(level);
    for (const key of keys) this.send(put(key));
  }

  send(command: Command, { countedBytes, session, ...stamps }: Sending = {}): CommandResult {
    const data = encodeSliced(command, session, { keysMax: 2, countedBytes });
    const outcome = applyEnvelope(this.state, wrapCommand(data, stamps));
    assert.ok(outcome.kind === "applied");
    return decodeResult(encodeResult(outcome.result));
  }

  slice(keysMax = 1, stamps: Sending = {}): void {
    assert.equal(this.send({ kind: "continue-deletion", keysMax }, stamps).kind, "done");
  }

  finish(): void {
    while (openDeletion(this.state)) this.slice();
  }
}

/** All records that slices must leave as they would be without them. A lease's `onlyKey` is only a hint. */
export function contentOf({ state }: SecuredState): object {
  const rows = state.scan({ ...ALL, limit: 10_000 }).flatMap(({ key, value }) => {
    const [kind, name] = [recordKind(key), latin1(key)];
    if (kind === "events" || name === "mdeletions" || name === "mcounters") return [];
    return [[name, kind === "lease" ? { ...decodeLease(value), onlyKey: 0 } : latin1(value)]];
  });
  const { history, ...counters } = state.counters;
  const from = { revision: Math.max(1, history.compactedRevision), part: 0 };
  const events = readEvents(state, from, 10_000).flatMap(({ elapsedMs, events, revision }) =>
    events.map((event) => ({ ...event, key: latin1(event.key), elapsedMs, revision })),
  );
  return { rows, counters, events, revisions: history.revisions };
}
