/** A value is changed on the disk of one member, below the checksums of its engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type NodeProcess, runCommand, withCluster } from "@caucus/cli/testing";
import { openStorage } from "@caucus/storage";

async function alter({ dataDirectory, label }: NodeProcess): Promise<void> {
  const storage = await openStorage({ directory: dataDirectory, label });
  const rows = storage.stateStore.scan({ from: new Uint8Array(0), to: undefined, limit: 1_000 });
  for (const { key, value } of rows) {
    const text = Buffer.from(value).toString("latin1").replace("original", "0riginal");
    storage.stateStore.write([{ key, value: Buffer.from(text, "latin1") }]);
  }
  await storage.close();
}

const kv = (node: NodeProcess, ...words: string[]) =>
  runCommand(["kv", ...words, `--endpoint=${node.apiAddress}`]);

for (const role of ["follower", "leader"]) {
  test(`N94: an outvoted ${role} stops, and stays stopped until its data is replaced`, async () => {
    await withCluster({}, async (cluster) => {
      const [one, two, wrong] = [cluster.node(1), cluster.node(2), cluster.node(3)];
      await kv(one, "put", "key", "original");
      assert.equal((await kv(wrong, "get", "key")).out.trim(), "original");
      await Promise.all(cluster.nodes.map((node) => node.kill("SIGTERM")));
      await alter(wrong);
      // Two members are no majority against each other, so the third brings the verdict.
      await Promise.all([one.start(), wrong.start()]);
      const leader = role === "leader" ? wrong : one;
      await eventually(`node ${leader.label} leads`, async () => {
        await runCommand([
          "cluster",
          "transfer",
          String(leader.label),
          `--endpoint=${one.apiAddress}`,
        ]);
        assert.equal(await cluster.leader(), leader);
      });
      await two.start();
      assert.equal((await wrong.ended()).code, 4);
      assert.match(wrong.output, /the data of node 3 differs from that of nodes 1, 2/);
      assert.equal((await kv(two, "put", "other", "1")).code, 0);
      await eventually("the others name it", () => assert.match(one.output, /node 3 differs/));

      wrong.launch();
      assert.equal((await wrong.ended()).code, 4);
      assert.match(wrong.output, /have outvoted this data.*caucus rejoin --discard-data/);
      const directory = `--data-dir=${wrong.dataDirectory}`;
      const doctor = await runCommand(["doctor", directory]);
      assert.match(doctor.out, /outvoted/);
      const recovery = await runCommand(["recover", directory, "--unsafe"]);
      assert.match(`${recovery.code} ${recovery.err}`, /^4 .*outvoted/);

      assert.equal((await runCommand(["rejoin", "--discard-data", directory])).code, 0);
      await wrong.start();
      await eventually("it has the right value", async () =>
        assert.equal((await kv(wrong, "get", "key")).out.trim(), "original"),
      );
    });
  });
}
