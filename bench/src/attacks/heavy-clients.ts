/** Clients that follow the rules but ask for more than the node can serve. */
import type { Address } from "@caucus/base";
import { writeKeys } from "../write-keys.ts";
import type { Attack } from "./attacker.ts";
import { type ClosedLoop, closedLoop, request } from "./closed-loop.ts";

const KEYS = 100_000;

/** The `Retry-After` of an overloaded node. */
const RETRY_AFTER_MS = 1_000;
/** Length of the first phase of an overload run. */
const FEW_MS = 10_000;

interface Work {
  readonly prepare?: Attack["prepare"];
  readonly request: (target: Address) => ClosedLoop["request"];
}

/** Pages through 1,000 keys at a time, each client starting at a different page. */
const LISTS: Work = {
  prepare: async (target) => void (await writeKeys(target, KEYS)),
  request(target) {
    const pages = Array.from({ length: KEYS / 1_000 }, (_, page) => {
      const after = `listed-${String(page * 1_000).padStart(6, "0")}`;
      return request(target, "GET", `/api/kv?limit=1000&after=${after}`);
    });
    return (client, count) => pages[(client + count) % pages.length] as Buffer;
  },
};

/** Repeats the same request. */
function readsOf(path: string, prepare?: Attack["prepare"]): Work {
  return {
    ...(prepare === undefined ? {} : { prepare }),
    request(target) {
      const read = request(target, "GET", path);
      return () => read;
    },
  };
}

/** Fills this node's gossip state up to its limit. */
async function fillGossip({ host, port }: Address): Promise<void> {
  const value = "v".repeat(30_000);
  for (let key = 0; key < 600; key++) {
    await fetch(`http://${host}:${port}/set_kv?key=key-${key}&value=${value}`);
  }
}

const SMALL_WRITES: Work = writesOf(10);
const LARGE_WRITES: Work = writesOf(1_048_576);

function writesOf(valueBytes: number): Work {
  return {
    request(target) {
      const body = JSON.stringify({ key: "written", value: "v".repeat(valueBytes) });
      const write = request(target, "POST", "/api/write", body);
      return () => write;
    },
  };
}

function heavy(on: Attack["on"], clients: number, { prepare, request }: Work): Attack {
  return {
    on,
    ...(prepare === undefined ? {} : { prepare }),
    start: (attacker) => closedLoop(attacker, { clients, request: request(attacker.target) }),
  };
}

/**
 * Compares throughput under overload with the best that the node can do: first with `few` clients,
 * then with `all`. Refused clients wait as long as `Retry-After` says.
 */
function overload(few: number, all: number, work: Work): Attack {
  return {
    on: "leader",
    seconds: 70,
    ...(work.prepare === undefined ? {} : { prepare: work.prepare }),
    start(attacker) {
      const each = { request: work.request(attacker.target), pauseMs: RETRY_AFTER_MS };
      const served = [0, 0];
      let phase = 0;
      const onSuccess = (): void => {
        served[phase] = (served[phase] ?? 0) + 1;
      };
      const beganMs = performance.now();
      closedLoop(attacker, { ...each, onSuccess, clients: few });
      setTimeout(() => {
        phase = 1;
        closedLoop(attacker, { ...each, onSuccess, clients: all - few });
      }, FEW_MS);
      attacker.atEnd(() => {
        const restMs = performance.now() - beganMs - FEW_MS;
        const [best = 0, rest = 0] = [perSecond(served[0], FEW_MS), perSecond(served[1], restMs)];
        const share = ((rest / best) * 100).toFixed(0);
        return `${best.toFixed(0)}/s for ${few} clients, ${rest.toFixed(0)}/s for ${all} (${share} %)`;
      });
    },
  };
}

function perSecond(count: number | undefined, ms: number): number {
  return (count ?? 0) / (ms / 1000);
}

export const HEAVY_CLIENTS: Readonly<Record<string, Attack>> = {
  "lists-leader": heavy("leader", 200, LISTS),
  "lists-follower": heavy("follower", 200, LISTS),
  "large-writes-leader": heavy("leader", 100, LARGE_WRITES),
  "large-writes-follower": heavy("follower", 100, LARGE_WRITES),
  "prefix-reads": heavy("leader", 100, readsOf("/prefix?prefix=listed", LISTS.prepare)),
  "gossip-state-reads": heavy("leader", 50, readsOf("/", fillGossip)),
  "consistent-reads": heavy("follower", 2_000, readsOf("/api/consistent_read/written")),
  "metrics-reads": heavy("leader", 100, readsOf("/metrics?format=prometheus")),
  "writers-leader": heavy("leader", 2_000, SMALL_WRITES),
  "writers-follower": heavy("follower", 2_000, SMALL_WRITES),
  "overload-writes": overload(64, 2_000, SMALL_WRITES),
  "overload-lists": overload(4, 200, LISTS),
  "overload-large-writes": overload(4, 100, LARGE_WRITES),
};
