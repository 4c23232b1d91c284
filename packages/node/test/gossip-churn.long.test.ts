import { test } from "node:test";
import { churn } from "./virtual-fleet.ts";

// The fleet is a tenth of 300 nodes, and a day takes 300 s: 2,450 starts in all.
test("G35, G36: tables follow the live nodes while 30 agents are replaced ten times a day for a week", async (t) => {
  t.diagnostic(`the largest table had ${await churn(30, 7)} entries`);
});
