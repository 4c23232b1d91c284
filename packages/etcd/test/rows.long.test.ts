/** The same calls to Caucus and to the etcd that is installed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdVersion, needs } from "@caucus/base/testing";
import { withLiveEtcd } from "./live-etcd.ts";
import { startMember } from "./member.ts";
import { randomRows } from "./random-calls.ts";
import { differences, Player, readBlocks } from "./rows.ts";

const version = await etcdVersion();
const { skip } = needs("etcd");

test("the table of calls has the answers of etcd", { skip }, async (t) => {
  t.diagnostic(`etcd ${version}`);
  for (const [, rows] of readBlocks("rows.txt")) {
    const common = rows.filter(({ id }) => !id.endsWith("!"));
    assert.deepEqual(await withLiveEtcd((etcd) => differences(etcd, common)), []);
  }
});

test("Caucus answers 6,000 random calls as etcd does", { skip }, async () => {
  for (let seed = 2; seed < 5; seed++) {
    const rows = await withLiveEtcd((etcd) => randomRows(etcd, seed, 2_000));
    await using member = await startMember();
    const client = member.connect(seed % 2 === 0 ? "grpc" : "gateway");
    const found = await differences(new Player(client), rows);
    assert.equal(found.length, 0, `seed ${seed}:\n${found.slice(0, 10).join("\n")}`);
  }
});
