/** etcd's Go client, in `etcdctl`, waits for a quiet key and for a lock while hours pass. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { ask, type ProcessCluster, startProgram, withCluster } from "@caucus/cli/testing";

/** Each SIGUSR2 lets two hours pass on the monotonic clock, by which the history ages. */
const MOVED_CLOCK = `let movedMs = 0; const now = performance.now.bind(performance);
  performance.now = () => now() + movedMs; process.on("SIGUSR2", () => { movedMs += 7200000; });`;
const nodeOptions = [`--import=data:text/javascript,${encodeURIComponent(MOVED_CLOCK)}`];

const CASES = {
  "K180: with default settings": undefined,
  "E70: past a limit of size": { revisions_max: 5 },
};

for (const [name, retention] of Object.entries(CASES)) {
  test(
    `${name}, a watch and a waiter outlast two hours and a rolling restart`,
    needs("etcdctl", "curl"),
    async () => {
      const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
      const formedBy = (all: readonly string[], at: number) => [
        `--join=${all.filter((_, other) => other !== at).join()}`,
        `--etcd-addr=${addresses[at]}`,
      ];
      await withCluster({ ports: "shared", nodeOptions, formedBy }, async (cluster) => {
        const etcdctl = (...argv: string[]) =>
          startProgram("etcdctl", [`--endpoints=${addresses.join()}`, ...argv]);
        const history = async () => Object((await ask(cluster.node(1), "/api/kv/retention")).body);
        await eventually("no limit of age", async () => (await history()).age_max_ms === 0);
        if (retention)
          await fetch(`http://${cluster.node(1).apiAddress}/api/kv/retention`, put(retention));
        await using holder = etcdctl("lock", "job", "--ttl=60");
        await holder.saw(/job\//);
        await using waiter = etcdctl("lock", "job", "--ttl=60");
        await using watcher = etcdctl("watch", "quiet");
        // These show when each member has given its watches a mark.
        const asked = JSON.stringify({ create_request: { key: btoa("-"), progress_notify: true } });
        const witness = (at: number) =>
          startProgram("curl", ["-sN", `http://${addresses[at]}/v3/watch`, "-d", asked]);
        await using first = witness(0);
        await using second = witness(1);
        await using third = witness(2);
        await eventually("all wait", async () => assert.equal(await openWatches(cluster), 5));

        await writeOthers(cluster);
        // A watch learns its progress from a mark, which the moved clock makes due.
        for (const node of cluster.nodes) node.signal("SIGUSR2");
        await writeOthers(cluster);
        if (retention) {
          await eventually("a compaction", async () => (await history()).oldest_revision > 10);
          // So short a history is gone before the next mark, which comes within seconds.
          const marked = new RegExp(`"revision":"${(await history()).revision}"`);
          for (const each of [first, second, third]) await each.saw(marked);
        }
        for (const node of cluster.nodes) {
          await node.kill("SIGTERM");
          await node.start();
          await cluster.ready();
        }
        if (!retention) assert.equal((await history()).oldest_revision, 1);

        await ask(cluster.node(1), "/api/write", { json: { key: "quiet", value: "news" } });
        await watcher.saw(/news/);
        assert.equal(waiter.printed().includes("job/"), false);
        holder.child.kill("SIGINT");
        await waiter.saw(/job\//);
      });
    },
  );
}

function put(body: object): RequestInit {
  const headers = { "content-type": "application/json" };
  return { method: "PUT", headers, body: JSON.stringify(body) };
}

async function writeOthers(cluster: ProcessCluster): Promise<void> {
  for (let count = 0; count < 50; count++) {
    await eventually("a write", async () => {
      const json = { key: "busy", value: `${count}` };
      return (await ask(cluster.node(1), "/api/write", { json })).status === 200;
    });
  }
}

async function openWatches({ nodes }: ProcessCluster): Promise<number> {
  const pages = nodes.map(async ({ apiAddress }) =>
    (await fetch(`http://${apiAddress}/metrics`, { headers: { accept: "text/plain" } })).text(),
  );
  const counts = (await Promise.all(pages)).map(
    (page) => /^caucus_watches_open (\d+)/m.exec(page)?.[1],
  );
  return counts.reduce((sum, count) => sum + Number(count), 0);
}
