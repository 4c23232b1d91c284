import { CaucusError } from "@caucus/base";
import { readStateLevel, STATE_LEVEL, type StateReader } from "@caucus/kv";
import { WatchHub } from "../watch/watch-hub.ts";
import type { ActiveMember } from "./active-member.ts";
import type { LocalNode } from "./local-node.ts";

/** How often watches are looked after, in ms. */
const BEAT_MS = 1_000;

/**
 * For this long, in ms, watches are not told that a node has lost its cluster: an election is over
 * sooner. Noticing the loss takes up to two election timeouts before that.
 */
const NO_NEWS_TIMEOUT_MS = 5_000;

/** Creates the watches of a node. They end when the node no longer serves anything. */
export function createNodeWatches(node: LocalNode): WatchHub {
  const { clock, config, lifecycle, runtime, slices, state } = node;
  const hub = new WatchHub({
    state,
    watchesMax: config.watchesMax,
    nowMs: () => clock.monotonicMs(),
    // The node calls the hub while it applies entries, and that must not take longer.
    turn: (work) => slices.later("events", work),
    after(delayMs, run) {
      const stop = runtime.repeat(delayMs, () => {
        stop();
        run();
      });
    },
    turnMs: () => slices.bulkMs,
  });
  lifecycle.signal.addEventListener("abort", () => {
    const refusal = lifecycle.whyRefused();
    hub.stop(new CaucusError(refusal?.code ?? "unavailable", refusal?.message ?? "stopping"));
  });
  lifecycle.background(lookAfter(hub, node));
  return hub;
}

async function lookAfter(hub: WatchHub, { clock, lifecycle, state }: LocalNode): Promise<void> {
  let sinceMs: number | undefined;
  while (!lifecycle.signal.aborted) {
    await lifecycle.sleep(BEAT_MS);
    const obstacle = whyWithoutNews(lifecycle.active, state);
    const nowMs = clock.monotonicMs();
    sinceMs = obstacle === undefined ? undefined : (sinceMs ?? nowMs);
    hub.beat(sinceMs === undefined || nowMs < sinceMs + NO_NEWS_TIMEOUT_MS ? undefined : obstacle);
  }
}

/** N79: why this node may not learn now what the cluster commits; undefined if it does. */
function whyWithoutNews(active: ActiveMember | undefined, state: StateReader): string | undefined {
  if (active === undefined) return "this node belongs to no cluster yet";
  if (active.raft.leader() === undefined || !active.raft.status().lag.isLeaderHeard) {
    return "this node has lost its cluster: it hears from no leader";
  }
  const level = readStateLevel(state);
  if (level >= STATE_LEVEL.history) return undefined;
  return `the cluster is at state level ${level}, and keys can be watched from level ${STATE_LEVEL.history} on`;
}
