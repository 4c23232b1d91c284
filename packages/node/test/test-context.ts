import { RELEASE, Scheduler, silentLogger } from "@caucus/base";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import type { Member } from "@caucus/raft";
import { type Identity, type NodeCalls, PeerReleases } from "@caucus/rpc";
import { openMemoryStorage } from "@caucus/storage";
import { Deadlines } from "../src/runtime/deadlines.ts";
import type { NodeContext } from "../src/runtime/node-context.ts";
import { Readers } from "../src/runtime/readers.ts";
import { StallMonitor } from "../src/runtime/stall-monitor.ts";
import { FIVE_MEMBERS } from "./autopilot-states.ts";

/**
 * The context for a part that is tested alone: time stands still, and no other node can be called.
 */
export function testContext(given: Partial<NodeContext> = {}): NodeContext {
  const { clock = { monotonicMs: () => 0, wallMs: () => 0 } } = given;
  const { slices = new Scheduler({ ...clock, defer: setImmediate }) } = given;
  const { identity, stateStore } = openMemoryStorage({ label: 1 });
  return {
    self: FIVE_MEMBERS[0],
    clock,
    identity,
    state: stateStore,
    stateLevel: KNOWN_STATE_LEVEL,
    deadlines: new Deadlines(0),
    stalls: new StallMonitor({ monotonicMs: () => 0, wallMs: () => 0 }),
    slices,
    readers: new Readers(slices),
    calls: {} as NodeCalls,
    releases: new PeerReleases(),
    logger: silentLogger,
    signal: new AbortController().signal,
    sleep: async () => {},
    rest: given.sleep ?? (async () => {}),
    ...given,
  };
}

/** What a node answers when another one asks who it is. By default, it belongs to no cluster. */
export function identityWith(member: Member, given: Partial<Identity> = {}): Identity {
  return {
    member,
    cluster: undefined,
    startCounter: 1,
    lastIndex: 0,
    leader: undefined,
    wallMs: 0,
    stateLevel: 2,
    release: RELEASE,
    members: [],
    yieldsTo: undefined,
    ended: [],
    origins: [],
    receipts: {},
    ...given,
  };
}

/** A signal for loops, which only check whether it is aborted. */
export function abortedWhen(isAborted: () => boolean): AbortSignal {
  return {
    get aborted() {
      return isAborted();
    },
  } as AbortSignal;
}
