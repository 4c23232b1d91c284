import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  type NodeProcess,
  readConsistent,
  runCommand,
  withCluster,
  write,
} from "@caucus/cli/testing";

async function caucus({ apiAddress }: NodeProcess, line: string) {
  const { err, out } = await runCommand([...line.split(" "), "--endpoint", apiAddress]);
  return out + err;
}

const says = (node: NodeProcess, line: string, pattern: RegExp) =>
  eventually(`${line} says ${pattern}`, async () =>
    assert.match(await caucus(node, line), pattern),
  );

test("N270: two more members in one of three zones stay spares, and the cluster outlives that zone", () =>
  withCluster(
    {
      flags: ["--settle-ms", "0"],
      ports: "shared",
      formedBy: (all, at) => ["--join", all.join(), "--zone", "abc".charAt(at)],
    },
    async (cluster) => {
      const kept = cluster.node(2);
      await says(kept, "status", /voter in a.*voter in b.*voter in c/s);
      for (const label of [4, 5])
        await (
          await cluster.add({ label, flags: ["--join", kept.rpcAddress, "--zone", "a"] })
        ).start();
      await says(
        kept,
        "cluster explain",
        /survives the loss of any one zone.*node 5 .* fewer losses of a zone/s,
      );
      await says(kept, "cluster demote 1", /node 1 is a learner|not 1/);
      // Either spare may get the vote.
      await says(kept, "status", /learner in a.*voter in b.*voter in c.*voter in a/s);
      await Promise.all([1, 4, 5].map((label) => cluster.node(label).kill()));
      await eventually("a write", () => write(kept, "a", "1"));
      await says(kept, "doctor", /zone b must not fail: only 1 of the 3 voters would answer/);
      await says(kept, "cluster policy --hand-over off", /slow leader: off/);
    },
  ));

test("N272: a standby never votes, and recovers a cluster that has lost its voters under load", (t) =>
  withCluster({ size: 1, flags: ["--settle-ms", "0"] }, async (cluster) => {
    const voter = cluster.node(1);
    const standby = await cluster.add({
      label: 2,
      flags: ["--join", voter.rpcAddress, "--standby"],
    });
    const spare = await cluster.add({ label: 3, flags: ["--join", voter.rpcAddress] });
    await Promise.all([standby.start(), spare.start()]);
    await says(
      voter,
      "cluster explain",
      /^(?=.*it is a standby)(?=.*together with the next learner)/s,
    );
    await says(voter, "cluster promote 2 --force", /restart it without --standby/);
    await write(voter, "n", "0");
    await eventually("the standby has caught up", () => readConsistent(standby, "n"));
    assert.match(
      await (
        await fetch(`http://${voter.apiAddress}/metrics`, { headers: { accept: "text/plain" } })
      ).text(),
      /standby_lag_seconds\{peer="2"\}/,
    );

    const acknowledgedMs = [performance.now()];
    const writing = assert.rejects(async () => {
      for (; ; acknowledgedMs.push(performance.now()))
        await write(voter, "n", `${acknowledgedMs.length}`);
    });
    await eventually("many writes", () => acknowledgedMs.length > 100);
    await Promise.all([voter.kill(), spare.kill(), writing]);
    await standby.kill("SIGTERM");
    const stdin = Buffer.from("acknowledged writes may be lost\n");
    const { code, err } = await runCommand(
      ["recover", "--unsafe", "--data-dir", standby.dataDirectory],
      { stdin },
    );
    assert.equal(code, 0, err);
    standby.flags = [];
    await standby.start();
    await eventually("it takes writes", () => write(standby, "after", "1"));
    const found = Number(await caucus(standby, "kv get n"));
    assert.ok(found > 0);
    const lacked = acknowledgedMs.slice(found);
    t.diagnostic(
      `it has ${found} of ${acknowledgedMs.length - 1} writes, and lacks ${(lacked.at(-1) ?? 0) - (lacked[0] ?? 0)} ms`,
    );
  }));
