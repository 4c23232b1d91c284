import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import { test } from "node:test";
import { ask, RegistryCluster, startCaucus } from "@caucus/cli/testing";

const TELL_PEAK =
  "--import=data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))";

test("100,000 values of 1,000 bytes are reverted, from the history and from a backup", async (t) => {
  await using cluster = await RegistryCluster.start();
  const member = cluster.members.node(1);
  let revision = 0;
  for (let first = 0; first < 100_000; first += 500) {
    const success = Array.from({ length: 500 }, (_, n) => ({
      op: "put",
      key: `p/${first + n}`,
      value: randomBytes(750).toString("base64"),
    }));
    ({ revision } = Object((await ask(member, "/api/txn", { json: { success } })).body));
  }
  const HOME = dirname(cluster.members.secretFile);
  await cluster.caucus("backup", `${HOME}/backup`);
  for (const past of [`--to=${revision}`, `--backup=${HOME}/backup`]) {
    await cluster.caucus("kv", "delete", "--prefix", "p/", "--timeout-ms=60000");
    const beganMs = performance.now();
    await using revert = startCaucus(["kv", "revert", "p/", past, "--yes"], {
      HOME,
      CAUCUS_ENDPOINT: member.apiAddress,
      NODE_OPTIONS: TELL_PEAK,
    });
    await revert.ended;
    const { err } = revert.output();
    assert.match(err, /reverted 100000 keys/);
    const peakMb = Number(/peak (\d+)\n$/.exec(err)?.[1]) * 1.024e-3;
    t.diagnostic(
      `${past}: ${Math.round(performance.now() - beganMs)} ms, ${Math.round(peakMb)} MB`,
    );
    assert.ok(peakMb < 300);
    assert.equal(await cluster.caucus("kv", "diff", "p/", `--since=${revision}`), "");
  }
});
