/** Caucus gives the answers that were recorded from etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TRANSPORTS } from "./client.ts";
import { startMember } from "./member.ts";
import { differences, Player, readBlocks } from "./rows.ts";

for (const [title, rows] of [...readBlocks("rows.txt"), ...readBlocks("random-rows.txt")]) {
  for (const transport of TRANSPORTS) {
    test(`E1: the answers are those of etcd: ${title}, by ${transport}`, async () => {
      await using member = await startMember();
      const found = await differences(new Player(member.connect(transport)), rows);
      assert.equal(found.length, 0, found.slice(0, 10).join("\n"));
      await member.isIdle();
    });
  }
}
