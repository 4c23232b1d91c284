import assert from "node:assert/strict";
import { test } from "node:test";
import { PREVIOUS_RELEASE } from "@caucus/base";
import { type Identity, type NodeCalls, PeerReleases } from "@caucus/rpc";
import { CLUSTER, FIVE_MEMBERS } from "../../../test/autopilot-states.ts";
import { identityWith } from "../../../test/test-context.ts";
import { Joiner } from "./joiner.ts";

const [self, member] = FIVE_MEMBERS;

/** Why the member was not asked; empty if it was. */
async function objection(said: Partial<Identity>): Promise<string> {
  const calls: Pick<NodeCalls, "identify" | "join"> = {
    identify: async () => identityWith(member, said),
    join: async () => ({ kind: "member" }),
  };
  const releases = new PeerReleases();
  const parts = { self, releases, stateLevel: 2, calls: calls as NodeCalls };
  const answer = await new Joiner({ ...parts, lastIndex: () => 0 }).ask(CLUSTER, ["a:1"], false);
  return answer.kind === "member" ? "" : answer.message;
}

test("N57: a node asks no member of an older release to add it", async () => {
  assert.match(await objection({ release: "0.8.0" }), /node 2 runs Caucus 0\.8\.0, but /);
  assert.match(await objection({ release: "" }), /node 2 runs Caucus 0\.9\.0 or earlier, but /);
  assert.equal(await objection({ release: PREVIOUS_RELEASE }), "");
});
