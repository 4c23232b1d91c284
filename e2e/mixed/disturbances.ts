/** What operators and machines do to a cluster. Each must work beside any other. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, type Endpoint, type NodeProcess } from "@caucus/cli/testing";
import { APIS, Connection } from "./apis.ts";
import { HELD_UP_MS_MAX, hadOutage, type Scene } from "./scene.ts";

const PATIENCE_MS = 120_000;
/** As long as `caucus backup` waits for a deletion. That of a million keys can take minutes. */
const DELETION_TIMEOUT_MS = 300_000;
/** An agent avoids a member that has failed for some seconds, and gossip must see it again. */
const AFTERMATH_MS = 5_000;
/** At first, the nodes still find space by dropping their logs. A refusal counts once it lasts so long. */
const LASTING_MS = 4_000;

/** In each API. They crawl for at least so long, with a pause after each piece. */
const SLOW_CLIENTS = 10;
const CRAWL_MS = 5_000;
const CRAWL_PAUSE_MS = 250;

/** The seed gives each disturbance another `node`. */
export type Disturbance = (scene: Scene, node: NodeProcess) => Promise<void>;

function retried<Value>(what: string, attempt: () => Promise<Value>) {
  return eventually(what, attempt, PATIENCE_MS);
}

/** Puts keys below `old/`, until there are so many or the disks are full. */
export async function fill({ cluster, oldKeys, valueBytes }: Scene, keys: number): Promise<void> {
  const length = Math.min(500, 250_000 / valueBytes);
  for (let first = 0; first < keys; first += length) {
    const success = Array.from({ length }, (_, n) => ({
      op: "put",
      key: `old/${1_000_000 + first + n}`,
      value: randomBytes(0.75 * valueBytes).toString("base64"),
    }));
    const beganMs = performance.now();
    const answered = await retried("keys are put or refused", async () => {
      const { status } = await ask(cluster.members.node(1), "/api/txn", { json: { success } });
      return (
        (status === 200 || (status === 507 && performance.now() > beganMs + LASTING_MS)) && status
      );
    });
    if (answered === 507) return;
    oldKeys.push(...success.map(({ key }) => key));
  }
}

async function deleteOld(scene: Scene, node: NodeProcess): Promise<void> {
  scene.isDeleting = true;
  const attempt = async (): Promise<void> => {
    const json = { success: [{ op: "delete", prefix: "old/" }] };
    const { body, status } = await ask(node, "/api/txn?timeout_ms=25000", { json });
    if (Object(body).reason !== "deletion_too_large")
      assert.equal(status, 200, JSON.stringify(body));
    else await scene.cluster.caucus("kv", "delete", "--prefix", "old/", "--in-pieces");
  };
  await eventually("the old keys are deleted", attempt, DELETION_TIMEOUT_MS);
}

export function revisionAt(node: NodeProcess): Promise<number> {
  return retried("the revision is read", async () => {
    const { body } = await ask(node, "/api/kv?prefix=none");
    return Object(body).revision ?? assert.fail(JSON.stringify(body));
  });
}

async function compact(node: NodeProcess): Promise<void> {
  await retried("the history is compacted", async () => {
    const revision = await revisionAt(node);
    const { body, status } = await ask(node, "/api/kv/compact", { json: { revision } });
    if (status !== 200) assert.match(JSON.stringify(body), /last compaction/);
  });
}

async function outage(
  scene: Scene,
  node: NodeProcess,
  breaks: string[],
  cause: () => Promise<void>,
): Promise<void> {
  const window = { breaks, untilMs: Number.POSITIVE_INFINITY };
  scene.outages.push(window);
  await cause();
  // That read succeeds once there is a leader, and the node has caught up with it.
  await revisionAt(node);
  window.untilMs = performance.now() + AFTERMATH_MS;
}

export async function backUp(scene: Scene): Promise<void> {
  const attempt = (): Promise<string> => {
    scene.backedUp = [...scene.acknowledged];
    return scene.cluster.caucus("backup", scene.backupFile);
  };
  await eventually("a backup is made", attempt, DELETION_TIMEOUT_MS);
}

/** Lists old keys in each API, at a member and at the agent. */
async function listOld(
  scene: Scene,
  node: NodeProcess,
  prefix: string,
  connect = (to: Endpoint) => new Connection(to, scene.token, new AbortController().signal),
): Promise<void> {
  const { cluster, etcdPorts, valueBytes } = scene;
  const posts = [node, ...cluster.agents].flatMap(
    (to) =>
      [
        [APIS.own, to],
        [APIS.consul, to],
      ] as const,
  );
  const lists = [...posts, [APIS.etcd, etcdPorts[node.label - 1] ?? node] as const].map(
    async ([api, to]) => {
      const beganMs = performance.now();
      const pairs = await api.list(connect(to), prefix).catch((thrown) => {
        // S16: on a full disk, LMDB has no space to keep the revision of a list through a deletion.
        const mayFail =
          hadOutage(scene, beganMs) || (scene.hasSmallDisks && scene.engine === "lmdb");
        if (!mayFail) scene.violations.add(`a list has failed: ${thrown}`);
        return undefined;
      });
      // Old keys are deleted all at once, or from the first on. So each revision has the last ones, or none.
      const all = scene.oldKeys.filter((key) => key.startsWith(prefix));
      const expected = all.slice(all.length - (pairs?.length ?? 0));
      const isWrong = pairs?.some(
        ([key, value], at) => key !== expected[at] || value.length !== valueBytes,
      );
      if (isWrong || (pairs && pairs.length < all.length && !scene.isDeleting))
        scene.violations.add(`a list of ${prefix} is not that of any revision`);
    },
  );
  await Promise.all(lists);
}

/**
 * Lists many ranges at once. With `heldUpRounds`, each range is listed again as soon as it has arrived,
 * until every bystander has been served in the midst of that. So no bystander can wait for the burst's end.
 */
async function listInBurst(scene: Scene, node: NodeProcess): Promise<void> {
  const { burst, burstRanges, clock, heldUpRounds } = scene;
  const beganMs = performance.now();
  // Only calls after the first round count, because earlier ones may have been ahead of the lists.
  const unserved = () => [...burst.served].filter(([, sentRounds]) => sentRounds < 1);
  let firstRoundEndedMs = Number.POSITIVE_INFINITY;
  let isRepeating = heldUpRounds !== undefined;
  const judge = (): void => {
    if (burst.rounds >= 1) firstRoundEndedMs = Math.min(firstRoundEndedMs, clock.nowMs());
    // On a fast machine, those rounds could fit into one pause of a bystander.
    const isOverdue =
      burst.rounds >= 1 + (heldUpRounds ?? 0) && clock.nowMs() > firstRoundEndedMs + HELD_UP_MS_MAX;
    isRepeating = unserved().length > 0 && !isOverdue;
    if (isOverdue && !hadOutage(scene, beganMs))
      for (const [calls] of unserved()) scene.violations.add(`${calls}s were starved by the burst`);
  };
  let listed = 0;
  const listRange = async (at: number): Promise<void> => {
    do {
      await listOld(scene, node, `old/${10_000 + at}`);
      burst.rounds = ++listed / burstRanges;
      if (isRepeating) judge();
    } while (isRepeating);
  };
  burst.untilMs = Number.POSITIVE_INFINITY;
  const lists: Promise<void>[] = [];
  // The bystanders share this event loop, which all handshakes in one turn would stop for seconds.
  for (let at = 0; at < burstRanges; at++) {
    lists.push(listRange(at));
    await setImmediate();
  }
  await Promise.all(lists);
  burst.untilMs = performance.now();
}

/** Clients of each API that read lists, and send a value, slowly until `ended`. Then each must finish. */
async function crawl(scene: Scene, node: NodeProcess, ended: AbortSignal): Promise<void> {
  const { cluster, etcdPorts, token } = scene;
  const beganMs = performance.now();
  const isSlow = () => !ended.aborted || performance.now() < beganMs + CRAWL_MS;
  async function* slowly<Piece>(pieces: AsyncIterable<Piece> | Iterable<Piece>) {
    for await (const piece of pieces) {
      yield piece;
      if (isSlow()) await sleep(CRAWL_PAUSE_MS);
    }
  }
  const posts = [node, ...cluster.agents];
  const slowAt = (to: Endpoint) => new Connection(to, token, new AbortController().signal, slowly);
  const reads = Array.from({ length: SLOW_CLIENTS }, () => listOld(scene, node, "old/", slowAt));
  const value = "s".repeat(256 * 1_024);
  const puts = [
    ...posts.flatMap((to) => [
      () => slowAt(to).ask("PUT /api/kv/slow", value),
      () => slowAt(to).ask("PUT /v1/kv/slow", value),
    ]),
    () =>
      slowAt(etcdPorts[node.label - 1] ?? node).ask("POST /v3/kv/put", {
        key: btoa("slow"),
        value: btoa(value),
      }),
  ];
  const sends = puts.map((put) =>
    put().catch((thrown) => {
      if (!hadOutage(scene, beganMs) && !scene.hasSmallDisks)
        scene.violations.add(`a slow put has failed: ${thrown}`);
    }),
  );
  await Promise.all([...reads, ...sends]);
}

/** Deletes keys of its own, and reverts that in several transactions. */
async function revert({ backupFile, cluster }: Scene, node: NodeProcess): Promise<void> {
  const write = (success: readonly object[]) =>
    retried("the keys to revert are changed", async () => {
      const { body } = await ask(node, "/api/txn", { json: { success } });
      return Object(body).succeeded ? Object(body).revision : assert.fail(JSON.stringify(body));
    });
  for (let outcome = "compacted"; outcome === "compacted"; ) {
    const to = await write(
      Array.from({ length: 600 }, (_, n) => ({ op: "put", key: `undo/${n}`, value: "1" })),
    );
    await write([{ op: "delete", prefix: "undo/" }]);
    outcome = await retried("the revert is made or resumed", () =>
      cluster
        .caucus("kv", "revert", "undo/", `--to=${to}`, `--plan-dir=${backupFile}.plans`, "--yes")
        .catch((thrown) =>
          /is compacted/.test(`${thrown}`) ? "compacted" : Promise.reject(thrown),
        ),
    );
  }
  await retried("all keys are back", async () =>
    assert.equal(Object((await ask(node, "/api/kv?prefix=undo/&count_only=true")).body).count, 600),
  );
}

export const DISTURBANCES: Readonly<Record<string, Disturbance>> = {
  deletion: deleteOld,
  async compaction(_scene, node) {
    for (let count = 0; count < 50; count++) await Promise.all([compact(node), sleep(100)]);
  },
  backup: backUp,
  burst: listInBurst,
  async "long lists"(scene, node) {
    for (let left = 3; left > 0; left--) await listOld(scene, node, "old/");
  },
  /** The disks are full when the disturbances begin, and this is the operator's answer. */
  async "full disk"(scene, node) {
    await deleteOld(scene, node);
    await compact(node);
  },
  async "change of rights"({ cluster }, node) {
    const token = await retried("a token", () => cluster.token("passing", "write=passing"));
    const at = new Connection(node, token, new AbortController().signal);
    await retried("the new right counts", () => APIS.own.put(at, "passing"));
    await retried("the right is taken", () =>
      cluster.caucus("auth", "role", "set", "passing", "read=a"),
    );
    const outcome = await retried("a write is judged", () =>
      APIS.own.put(at, "passing").then(
        () => "applied",
        ({ message }) => message.startsWith("403") && "refused",
      ),
    );
    assert.equal(outcome, "refused");
  },
  async "new member"({ cluster: { members } }, node) {
    const added = await members.add({ label: 4, flags: ["--join", node.rpcAddress] });
    await added.start();
    await retried("the new member knows its leader", async () =>
      Boolean((await clusterView(added)).leader),
    );
  },
  kill: (scene, node) =>
    outage(scene, node, [`node-${node.label}`, "agent"], async () => {
      await node.kill();
      await node.start();
    }),
  // The last pause is long enough for an election. An agent gives up a member that gossip takes for dead.
  pause: (scene, node) =>
    outage(scene, node, ["agent"], async () => {
      for (const pauseMs of [500, 500, 500, 2_500]) {
        node.signal("SIGSTOP");
        await sleep(pauseMs);
        node.signal("SIGCONT");
        await sleep(300);
      }
    }),
  revert,
  async "slow clients"(scene, node) {
    const ended = new AbortController();
    const crawling = crawl(scene, node, ended.signal);
    // A short list must end while the slow clients still crawl.
    await listOld(scene, node, "old/10000").finally(() => ended.abort());
    await crawling;
  },
};
