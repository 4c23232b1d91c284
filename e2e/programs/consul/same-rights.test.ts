import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, scaled } from "@caucus/base/testing";
import {
  firstUnmeantDifference,
  OWN_NODE,
  play,
  RECORDED,
  randomCalls,
} from "../../consul/acl/random-rights.ts";
import { startSecured } from "../../consul/acl/secured-cluster.ts";
import { withPrograms } from "../stage.ts";
import { ROOT_TOKEN, startConsul, WITH_ACLS } from "./consul-stage.ts";

const RECORDED_CALLS = 600;
const { RECORD, ROUNDS = scaled(40, 10), SEED = "1" } = process.env;

test(
  "through an agent, random tokens are allowed, filtered and refused as by Consul",
  withPrograms(["consul"], async (stage) => {
    const { address } = await startConsul(stage, { ...WITH_ACLS, node_name: OWN_NODE });
    const calls = randomCalls(Number(SEED), Number(ROUNDS));
    const theirs = await play({ apiAddress: address }, ROOT_TOKEN, calls);
    if (RECORD) writeFileSync(RECORDED, `${theirs.slice(0, RECORDED_CALLS).join("\n")}\n`);
    const { cluster, root } = await startSecured(["--node-name", "member"]);
    stage.adopt(cluster);
    const agent = await cluster.addAgent(OWN_NODE);
    await eventually("the agent is in the registry", async () =>
      (await cluster.caucus("service", "nodes")).includes(OWN_NODE),
    );
    assert.equal(firstUnmeantDifference(await play(agent, root, calls), theirs), "");
  }),
);
