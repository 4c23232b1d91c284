import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { firstDifference, play, RECORDED, randomCalls } from "../../consul/random-calls.ts";
import { withPrograms } from "../stage.ts";
import { MODES, startAsConsul, startConsul } from "./consul-stage.ts";

const RECORDED_CALLS = 400;
const { CALLS = scaled(2_000, RECORDED_CALLS), RECORD, SEED = "1" } = process.env;

for (const mode of MODES)
  test(
    `through an agent, ${mode}, random calls get the answers that Consul gives`,
    withPrograms(["consul"], async (stage) => {
      const [{ address }, caucus] = await Promise.all([
        startConsul(stage),
        startAsConsul(
          stage,
          mode,
          "read,write,delete=*",
          "register,discover=*",
          "registry:node",
          "leases:manage",
        ),
      ]);
      const calls = randomCalls(Number(SEED), Number(CALLS));
      const theirs = await play(new ConsulApi({ apiAddress: address }), calls);
      if (RECORD) writeFileSync(RECORDED, `${theirs.slice(0, RECORDED_CALLS).join("\n")}\n`);
      const ours = await play(
        new ConsulApi({ apiAddress: caucus.address }, { "x-consul-token": caucus.token }),
        calls,
      );
      assert.equal(firstDifference(ours, theirs), "");
    }),
  );
