import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type NodeProcess, runCommand, withCluster, write } from "@caucus/cli/testing";

const WAIT_MS = 60_000;

function says({ apiAddress }: NodeProcess, line: string, pattern: RegExp): Promise<void> {
  const check = async (): Promise<void> => {
    const { err, out } = await runCommand([...line.split(" "), "--endpoint", apiAddress]);
    assert.match(out + err, pattern);
  };
  return eventually(`${line} says ${pattern}`, check, WAIT_MS);
}

test("N276, N277: a voter whose zone was away returns, and is removed only once another has its place", () =>
  withCluster(
    {
      flags: ["--settle-ms", "0", "--dead-voter-after-ms", "3000"],
      ports: "shared",
      formedBy: (all, at) => ["--join", all.join(), "--zone", "abc".charAt(at)],
    },
    async (cluster) => {
      const [kept, away] = [cluster.node(2), cluster.node(3)];
      const add = async (label: number, zone: string): Promise<void> => {
        const flags = ["--join", kept.rpcAddress, "--zone", zone];
        await (await cluster.add({ label, flags })).start();
      };
      const loseZone = async (): Promise<void> => {
        await away.kill();
        await says(kept, "doctor", /node 3 is a learner: .* kept because the voters need zone c/);
      };
      await says(kept, "cluster policy --automatic on", /automatic.*: on/);
      await add(4, "a");
      await says(kept, "status", /voter in a.*voter in b.*voter in c.*learner in a/s);

      await loseZone();
      await away.start();
      await says(kept, "cluster explain", /survives the loss of any one zone/);
      await Promise.all([1, 4].map((label) => cluster.node(label).kill()));
      await eventually("a write without zone a", () => write(kept, "a", "1"), WAIT_MS);
      await Promise.all([1, 4].map((label) => cluster.node(label).start()));
      await says(kept, "doctor", /3 of 3 voters are known to be ready/);

      await loseZone();
      await add(5, "c");
      await says(kept, "cluster policy", /node 3 at .* is removed.*restored the spread/s);
    },
  ));
