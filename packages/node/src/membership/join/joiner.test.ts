import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import type { NodeCalls } from "@caucus/rpc";
import { CLUSTER, FIVE_MEMBERS } from "../../../test/autopilot-states.ts";
import { Joiner } from "./joiner.ts";

test("N57: a node of a version that can't be talked to is not asked, and the answer says so", async () => {
  const asked: string[] = [];
  const calls: Pick<NodeCalls, "identify" | "join"> = {
    async identify(address) {
      if (address === "old:1") throw new CaucusError("unsupported", "it runs Caucus 0.1.0");
      if (address === "silent:1") throw new CaucusError("unavailable", "no answer");
      return {} as Awaited<ReturnType<NodeCalls["identify"]>>;
    },
    async join(address) {
      asked.push(address);
      return { kind: "member" };
    },
  };
  const [self] = FIVE_MEMBERS;
  const parts = { self, stateLevel: 2, calls: calls as NodeCalls, lastIndex: () => 0 };
  const joiner = new Joiner(parts);
  assert.deepEqual(await joiner.ask(CLUSTER, ["old:1", "silent:1"], false), {
    kind: "other-version",
    message: "old:1: it runs Caucus 0.1.0",
  });
  assert.deepEqual(asked, []);
  assert.deepEqual(await joiner.ask(CLUSTER, ["old:1", "new:1"], false), { kind: "member" });
  assert.deepEqual(asked, ["new:1"]);
});
