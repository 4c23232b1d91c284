import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { type Command, encodeEnvelope } from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine } from "../../replica/kv-state-machine.ts";
import type { MemberContext } from "../member-job.ts";
import { DiskKeeper } from "./disk-keeper.ts";

const LEVEL = { level: 3, members: ["a"] };
const key = Uint8Array.of(1);
const REMOVAL: readonly Command[] = [
  { kind: "report-state-level", ...LEVEL },
  { kind: "raise-state-level", ...LEVEL },
  { kind: "put", key, value: key },
  { kind: "delete", key },
  { kind: "compact", revision: 3 },
  { kind: "sweep-history" },
];

/** Runs the keeper of an exhausted follower. Returns when it first allows a reopening, if in a minute. */
async function reopensAtMs(removalMs: "before the start" | number): Promise<number | undefined> {
  const state = openMemoryStorage({ label: 1 }).stateStore;
  const remove = (): unknown =>
    new KvStateMachine(state, { knownLevel: 3 }).apply(
      REMOVAL.map((command, place) => {
        const at = { index: place + 1, term: 1 };
        return {
          entry: { ...at, kind: "command", data: encodeEnvelope({ command, session: undefined }) },
          meta: { ...at, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 },
        };
      }),
    );
  if (removalMs === "before the start") remove();
  const stopping = new AbortController();
  const ended = new Promise((resolve) => stopping.signal.addEventListener("abort", resolve));
  let nowMs = 0;
  let reopenedMs: number | undefined;
  const driver = {
    compact: () => 0,
    setFullDisks() {},
    view: () => ({ role: "follower" }),
    status: () => ({ configuration: EMPTY_CONFIGURATION, peers: [] }),
  };
  const parts = {
    state,
    self: { key: "a" },
    logger: silentLogger,
    signal: stopping.signal,
    clock: { monotonicMs: () => nowMs },
    raft: { driver, configuration: () => EMPTY_CONFIGURATION, route: () => ({ kind: "none" }) },
    applied: { giveUp() {} },
    space: {
      reading: { state: "exhausted", isNearlyFull: true, lacks: "space", free: { bytes: 0 } },
      look: () => ended,
      reclaim({ mayReopen }: { readonly mayReopen: boolean }): void {
        if (mayReopen) reopenedMs ??= nowMs;
      },
    },
    async sleep(ms: number): Promise<void> {
      // The looks at the disk are more frequent. They stop at the first one, and move no clock.
      if (ms < 1_000) return;
      nowMs += ms;
      if (nowMs === removalMs) remove();
      if (nowMs >= 60_000) stopping.abort();
    },
  };
  await new DiskKeeper(parts as unknown as MemberContext).run();
  return reopenedMs;
}

test("S32: the database may be opened again if a removal has freed no room, but only once", async () => {
  assert.equal(await reopensAtMs(20_000), 27_000);
  assert.equal(await reopensAtMs("before the start"), undefined);
});
