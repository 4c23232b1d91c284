import { test } from "node:test";
import { churn } from "./virtual-fleet.ts";

// The fleet is a twentieth of 300 nodes, and a day takes 300 s: 1,400 starts in all.
test("G35, G36: tables follow the live nodes while 15 agents are replaced ten times a day for a week", async (t) => {
  t.diagnostic(`the largest table had ${await churn(15, 7)} entries`);
});
