import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  REGISTRY_LIMITS as LIMITS,
  newCheck,
  newRegistration,
  type RegistryCommand,
} from "@caucus/registry";
import { Fleet, inParallel, PATIENCE_MS } from "./fleet.ts";
import { registering } from "./simulated-agent.ts";

/** Each check has run once in this time, and each node has renewed its presence a dozen times. */
const REST_RENEWALS = 12;
/** Half the limit, because every check really runs. The tests of `kv` cover the limit itself. */
const INSTANCES = 50_000;

test("a registry at its limits refuses more, writes nothing at rest, and costs no term", async (context) => {
  const fleet = await Fleet.start();
  context.after(() => fleet[Symbol.asyncDispose]());
  const term = await fleet.highest("caucus_raft_term");
  const refuses = (command: RegistryCommand, code: string, message: RegExp): Promise<void> =>
    assert.rejects(fleet.link.write(command), { code, message });
  const extra = newRegistration({ service: "extra" });

  await context.test("with 5,000 instances, the log gets no entries at rest", async () => {
    await fleet.growTo(5_000, LIMITS.instancesOfNode);
    assert.equal(await entriesAtRest(fleet), 0);
  });

  await context.test(
    "a node takes 1,000 instances, and an instance 16 checks and 128 KiB",
    async () => {
      await refuses(
        registering("keeper-1", extra),
        "quota_exceeded",
        /keeper-1 has 1000 instances/,
      );
      const checks = Array.from({ length: LIMITS.checks + 1 }, (_, at) =>
        newCheck({ id: `check-${at}`, type: "manual" }),
      );
      const having = (fields: object): RegistryCommand =>
        registering("keeper-2", { ...extra, ...fields });
      await refuses(having({ checks }), "invalid_argument", /at most 16 checks, not 17/);
      await fleet.link.write(having({ checks: checks.slice(1), tags: ["x".repeat(15_000)] }));
      const tags = Array(8).fill("x".repeat(LIMITS.instanceBytes / 8));
      await refuses(having({ tags }), "invalid_argument", /at most 131072 bytes/);
    },
  );

  await context.test(
    "the registry takes 50,000 instances, and a new agent loads them",
    async () => {
      await fleet.growTo(INSTANCES, LIMITS.instancesOfNode);
      const { registry, stop } = await fleet.load("late");
      const catalog = registry.catalog();
      const sizes = catalog.serviceNames().map((name) => catalog.service(name).entries.length);
      await stop();
      assert.equal(
        sizes.reduce((sum, size) => sum + size),
        INSTANCES,
      );
    },
  );

  await context.test("with 50,000 instances, the log gets no entries at rest", async () => {
    assert.equal(await entriesAtRest(fleet), 0);
  });

  await context.test("V30: a removed node that still runs restores 1,000 instances", async () => {
    const node = "keeper-1";
    const removal = await fleet.link.write({ kind: "remove-node", node, ifVersion: 0, reason: "" });
    await fleet.reach(removal);
    for (const keeper of fleet.keepers) {
      // The first may already be back.
      const instances = [...keeper.catalog().instancesOf(node)];
      assert.ok(instances.every(({ createIndex }) => createIndex > removal));
    }
    const haveAll = (): boolean =>
      fleet.keepers.every((keeper) => keeper.catalog().head.instances === INSTANCES);
    await eventually("the instances are back", haveAll, PATIENCE_MS);
  });

  await context.test("the registry takes 15,000 nodes", async () => {
    for (const agent of fleet.lean) agent.unfollow();
    const room = LIMITS.nodes - (await fleet.catalog()).head.nodes;
    await inParallel([...Array(room).keys()], (at) => fleet.link.write(external(`external-${at}`)));
    await refuses(external("one-more"), "quota_exceeded", /15000 nodes exist/);
    assert.equal((await fleet.catalog()).nodes().length, LIMITS.nodes);
  });

  assert.equal(await fleet.highest("caucus_raft_term"), term);
});

function external(name: string): RegistryCommand {
  const definition = {
    name,
    address: "127.0.0.1",
    meta: [],
    gossipName: "",
    session: "",
    owner: "",
  };
  return { kind: "claim-node", definition, ifVersion: 0 };
}

async function entriesAtRest(fleet: Fleet): Promise<number> {
  const isCalm = async (): Promise<boolean> =>
    (await fleet.catalog()).nodes().every(({ state }) => state === "up");
  await eventually("all nodes are up", isCalm, PATIENCE_MS);
  const before = await fleet.highest("caucus_raft_last_log_index");
  const due = fleet.lean.map((agent) => agent.renewals + REST_RENEWALS);
  const haveRenewed = (): boolean =>
    fleet.lean.every((agent, at) => agent.renewals >= (due[at] as number));
  await eventually("all agents renew", haveRenewed, PATIENCE_MS);
  return (await fleet.highest("caucus_raft_last_log_index")) - before;
}
