import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import type { Configuration, RaftStatus } from "@caucus/raft";
import { FIVE_MEMBERS, stateOf } from "../../../test/autopilot-states.ts";
import type { GossipedNode } from "../../api/gossip-service.ts";
import type { RaftMember } from "../../replica/raft-member.ts";
import { awayMs } from "./autopilot-state.ts";
import { LeaderObserver } from "./leader-observer.ts";

const [ONE, TWO, THREE] = FIVE_MEMBERS;

/** A leader whose environment is controlled by the test. */
function openObserver(): {
  observer: LeaderObserver;
  world: {
    nowMs: number;
    live: readonly string[];
    asking: Map<string, boolean>;
    automatic: boolean;
    paused: number[];
    awayMs: number;
    peer: { hasAnswered: boolean; lastContactMs: number };
  };
  raft: { role: string; term: number; configurationIndex: number; configuration: Configuration };
} {
  const { configuration } = stateOf([ONE], [TWO, THREE]);
  const raft = { role: "leader", term: 1, configurationIndex: 1, configuration };
  const world = {
    nowMs: 100_000,
    live: [] as readonly string[],
    asking: new Map<string, boolean>(),
    automatic: false,
    paused: [] as number[],
    awayMs: 0,
    peer: { hasAnswered: true, lastContactMs: 0 },
  };
  const status = (): Partial<RaftStatus> => ({
    ...(raft as Partial<RaftStatus>),
    hasCommittedInTerm: true,
    isConfigurationCommitted: true,
    isTransferring: false,
    peers: raft.configuration.members.map(({ key }) => ({
      key,
      progress: "replicate" as const,
      matchIndex: 100,
      lagMs: 10,
      ...world.peer,
      unconfirmedMs: 0,
      inflight: 0,
    })),
  });
  const observer = new LeaderObserver({
    self: ONE.key,
    raft: { cluster: "c", status } as unknown as RaftMember,
    transport: { silentMs: () => world.awayMs },
    reachableMs: 1_000,
    absenceMs: 150_000,
    gossip: () => world.live.map((key) => ({ key, isLive: true }) as GossipedNode),
    policy: () => ({ automatic: world.automatic, paused: world.paused }),
    neededLevel: () => 2,
    history: { recentRequests: () => world.asking },
    clock: { monotonicMs: () => world.nowMs, wallMs: () => 0 },
  });
  return { observer, world, raft };
}

describe("what a leadership sees", () => {
  it("N32, N47: the first configuration never changed; any other counts from when it was seen", () => {
    const { observer, raft, world } = openObserver();
    assert.equal(observer.observe()?.votersSinceMs, Number.POSITIVE_INFINITY);
    const restarted = openObserver();
    restarted.raft.configurationIndex = 9;
    assert.equal(restarted.observer.observe()?.votersSinceMs, 0);
    raft.role = "follower";
    raft.configuration = stateOf([ONE, TWO], []).configuration;
    raft.configurationIndex = 9;
    assert.equal(observer.observe(), undefined);
    world.nowMs += 700;
    Object.assign(raft, { role: "leader", term: 3 });
    assert.equal(observer.observe()?.votersSinceMs, 700, "it goes on with a new leader");
  });

  it("N32: a change of voters starts the time again, one of learners does not", () => {
    const { observer, raft, world } = openObserver();
    observer.observe();
    raft.configurationIndex = 8;
    raft.configuration = stateOf([ONE], [TWO]).configuration;
    assert.equal(observer.observe()?.votersSinceMs, Number.POSITIVE_INFINITY);
    raft.configuration = stateOf([ONE, TWO], []).configuration;
    assert.equal(observer.observe()?.votersSinceMs, 0);
    world.nowMs += 50;
    assert.equal(observer.observe()?.votersSinceMs, 50);
  });

  it("N33, N47: silence in gossip counts from the start of this node, whoever leads", () => {
    const { observer, raft, world } = openObserver();
    const silence = (): readonly (number | undefined)[] => {
      const state = observer.observe();
      return [TWO, THREE].map(
        ({ key }) => state?.peers.find((peer) => peer.key === key)?.gossipSilentMs,
      );
    };
    assert.deepEqual(silence(), [0, 0]);
    world.live = [TWO.key];
    world.nowMs += 1_000;
    assert.deepEqual(silence(), [0, 1_000]);
    world.live = [];
    world.nowMs += 500;
    assert.deepEqual(silence(), [500, 1_500]);
    raft.term = 2;
    assert.deepEqual(silence(), [500, 1_500]);
  });

  it("N47: whom this leadership has never heard may have been away before, but is given time to answer", () => {
    const { observer, world } = openObserver();
    const silenceOfTwo = (): number | undefined =>
      observer.observe()?.peers.find(({ key }) => key === TWO.key)?.silentMs;
    world.awayMs = 60_000;
    world.peer = { hasAnswered: false, lastContactMs: 999 };
    assert.equal(silenceOfTwo(), 999);
    assert.equal(awayMs(observer.observe() ?? assert.fail(), TWO.key), 60_000, "for a successor");
    world.peer = { hasAnswered: false, lastContactMs: 1_000 };
    assert.equal(silenceOfTwo(), 60_000);
    world.peer = { hasAnswered: true, lastContactMs: 1_000 };
    assert.equal(silenceOfTwo(), 1_000);
  });

  it("N36: who was told to join may vote, and everybody where it is automatic, but for paused labels", () => {
    const { observer, world } = openObserver();
    world.asking = new Map([
      [TWO.key, true],
      [THREE.key, false],
    ]);
    assert.deepEqual([...(observer.observe()?.candidates ?? [])], [THREE.key]);
    world.paused = [3];
    assert.deepEqual([...(observer.observe()?.candidates ?? [])], []);
    world.automatic = true;
    world.asking.clear();
    assert.deepEqual([...(observer.observe()?.candidates ?? [])], [TWO.key]);
    world.paused = [];
    assert.deepEqual([...(observer.observe()?.candidates ?? [])], [TWO.key, THREE.key]);
  });
});

test("R34: what gossip had to say while this process was paused is no silence", () => {
  const { observer, world } = openObserver();
  observer.observe();
  world.nowMs += 3_600_000;
  const silences = observer.observe()?.peers.map(({ gossipSilentMs }) => gossipSilentMs);
  assert.deepEqual(silences, [1_300, 1_300, 1_300]);
});

test("N278: the return from an outage counts, and a restart does not", () => {
  const { observer, world } = openObserver();
  const sinceAfter = (awayMs: number) => {
    world.awayMs = awayMs;
    observer.observe();
    world.awayMs = 0;
    observer.observe();
    world.nowMs += 1_000;
    return observer.observe()?.returnSinceMs;
  };
  assert.deepEqual([sinceAfter(20_000), sinceAfter(150_000)], [Infinity, 1_000]);
});

test("N33: a leader sees at once that a silent member is back in gossip", () => {
  const { observer, world } = openObserver();
  const silentMs = () =>
    observer.observe()?.peers.find(({ key }) => key === TWO.key)?.gossipSilentMs;
  world.peer.lastContactMs = 5_000;
  world.nowMs += 1_000;
  assert.equal(silentMs(), 1_000);
  world.live = [TWO.key];
  world.nowMs += 100;
  assert.equal(silentMs(), 0);
});
