/**
 * Bad input over real sockets, processes and disks. The tests of each package cover the individual
 * cases with fakes.
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  type FurtherNode,
  type NodeProcess,
  notReadyReasons,
  type ProcessCluster,
  readConsistent,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { EXIT_CODES, type ExitName } from "@caucus/cli-base";

/** A single node, which need not look for another cluster before it creates its own. */
const ALONE = { size: 1, flags: ["--gossip-look-ms", "0"] };

/** Longer than any deadline for a connection that never sends a whole request. */
const CUT_OFF_MS_MAX = 45_000;

/** Sends `text` and returns everything that comes back until the other side closes. */
function say(address: string, text: string): Promise<string> {
  const [host = "", port] = address.split(":");
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), host, () => socket.write(text, "latin1"));
    let heard = "";
    const timer = setTimeout(() => {
      reject(new Error(`${address} is still open after ${JSON.stringify(text)}`));
      socket.destroy();
    }, CUT_OFF_MS_MAX);
    socket.setEncoding("latin1").on("data", (piece: string) => {
      heard += piece;
    });
    // The node may cut the connection with a reset; "close" follows.
    socket.on("error", () => {});
    socket.once("close", () => {
      clearTimeout(timer);
      resolve(heard);
    });
  });
}

async function keepsServing(node: NodeProcess, key: string): Promise<void> {
  await write(node, key, key);
  assert.equal((await readConsistent(node, key)).value, key);
  assert.deepEqual(await notReadyReasons(node), []);
}

async function refusesBadRequests(node: NodeProcess): Promise<void> {
  const cases: readonly [unknown, RegExp][] = [
    [{ key: "", value: "x" }, /key must have 1 to 3900 bytes, not 0/],
    [{ key: "é".repeat(2049), value: "x" }, /key must have at most 3900 bytes, not 4098/],
    [
      { key: "a", value: "x".repeat(1536 * 1024 + 1) },
      /^value must have at most 1572864 bytes, not 1572865$/,
    ],
    [{ key: "a", value: 5 }, /value must be a string, not a number/],
    [{ key: "a", value: "x", extra: 1 }, /unknown field "extra"; known: key, value/],
  ];
  for (const [json, reason] of cases) {
    const { status, body } = await ask(node, "/api/write", { json });
    assert.equal(status, 400, JSON.stringify(body));
    assert.match((body as { detail: string }).detail, reason);
  }
  const malformed = await say(
    node.apiAddress,
    "POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
      'Connection: close\r\nContent-Length: 7\r\n\r\n{"key":',
  );
  assert.match(malformed, /^HTTP\/1\.1 400 [\s\S]*the body is not JSON/);
  const largest = { key: "é".repeat(1950), value: "\u0001".repeat(1024 * 1024) };
  assert.equal((await ask(node, "/api/write", { json: largest })).status, 200);
  assert.equal((await readConsistent(node, largest.key)).value, largest.value);
}

async function cutsOffGarbage(node: NodeProcess): Promise<void> {
  const half = "POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Le";
  const garbage = ["\u0000\u00ff\u0016\u0003", "PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n", "hello\r\n\r\n"];
  const addresses = new Set([node.apiAddress, node.rpcAddress]);
  await Promise.all(
    [...addresses].flatMap((address) => [
      ...["", "P", half, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"].map((text) => say(address, text)),
      ...garbage.map((text) => say(address, text)),
    ]),
  );
  assert.match(await say(node.apiAddress, "hello\r\n\r\n"), /^HTTP\/1\.1 400 /);
}

async function refusesToStart(
  cluster: ProcessCluster,
  place: FurtherNode,
  exit: ExitName,
  reason: RegExp,
): Promise<void> {
  const node = await cluster.add(place);
  node.launch();
  const { code } = await node.ended();
  assert.match(node.output, reason);
  assert.equal(code, EXIT_CODES[exit].code, node.output);
  assert.equal(node.output.match(/^caucus: /gm)?.length, 1, "one line for the person who typed it");
}

// Run concurrently, because the tests mostly wait for deadlines.
describe("bad input", { concurrency: true }, () => {
  for (const ports of ["separate", "shared"] as const) {
    it(`a node on ${ports} ports outlives bad requests, half-sent ones and garbage`, async () => {
      await withCluster({ ...ALONE, ports }, async ({ nodes: [node] }) => {
        assert.ok(node !== undefined);
        const garbage = cutsOffGarbage(node);
        await Promise.all([garbage, refusesBadRequests(node)]);
        await keepsServing(node, ports);
      });
    });
  }

  it("processes with bad options, a taken port or a directory in use end with the reason", async () => {
    await withCluster(ALONE, async (cluster) => {
      const { apiAddress, dataDirectory } = cluster.node(1);
      const refused: readonly Parameters<typeof refusesToStart>[] = [
        [
          cluster,
          { label: 2, flags: ["--jion", "a:1"] },
          "usage",
          /unknown option --jion; .*--join/,
        ],
        [
          cluster,
          { label: 2, flags: ["--storage", "tape"] },
          "usage",
          /one of auto, rocksdb, lmdb, memory/,
        ],
        [cluster, { label: 2, flags: ["--join", "here"] }, "usage", /must be host:port.*"here"/],
        [cluster, { label: 2, apiAddress, flags: [] }, "addressInUse", /in use.*--api-addr/],
        [cluster, { label: 1, dataDirectory, flags: [] }, "storage", /data-1/],
      ];
      await Promise.all(refused.map((one) => refusesToStart(...one)));
      await keepsServing(cluster.node(1), "still");
    });
  });

  it("a node of another cluster is not taken in, and says that it sees two", async () => {
    await withCluster(ALONE, async (first) => {
      await withCluster(ALONE, async (second) => {
        const [here, there] = [first.node(1), second.node(1)];
        const ids = (await Promise.all([here, there].map(clusterView))).map(
          (view) => view.cluster_id,
        );
        await write(there, "whose", "the second cluster's");
        await there.kill("SIGTERM");
        const strayed = await second.add({ ...there, flags: ["--join", here.rpcAddress] });
        await strayed.start();
        await eventually("it says that it sees two clusters", async () => {
          const reasons = (await notReadyReasons(strayed)).join();
          const expected = `this node is in ${ids[1]}, but ${here.rpcAddress} is in ${ids[0]}`;
          assert.ok(reasons.includes(`there are two clusters: ${expected}`), reasons);
        });
        // The node still belongs to its own cluster, and the other one has not grown.
        assert.equal((await readConsistent(strayed, "whose")).value, "the second cluster's");
        assert.equal((await clusterView(strayed)).cluster_id, ids[1]);
        assert.equal((await clusterView(here)).members.length, 1);
        assert.equal((await readConsistent(here, "whose")).value, null);
        await keepsServing(here, "mine");
      });
    });
  });
});
