import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runCommand, scratchFolder } from "@caucus/cli/testing";
import { assertFollows, assertReportsCompaction } from "./following.ts";
import {
  assertFailsCleanly,
  assertMoves,
  assertNoticesChanges,
  fill,
  freeAddress,
  importFrom,
  startServing,
} from "./moving.ts";

test("N147: import --from-etcd reads the etcd port of a node", async (t) => {
  const folder = scratchFolder(t);
  let count = 0;
  const directory = (): string => join(folder, `${++count}`);
  await using source = await startServing();
  await fill(source.etcd);

  await t.test("a dry run writes nothing", async () => {
    const target = directory();
    const { code, out } = await importFrom(
      source.etcd,
      "--dry-run",
      "--json",
      "--data-dir",
      target,
    );
    assert.equal(code, 0);
    assert.equal(JSON.parse(out).keys, 126);
    assert.ok(!existsSync(target));
  });
  await t.test("keys keep their revisions, leases their ids, and locks their order", () =>
    assertMoves(source.etcd, directory()),
  );
  await t.test("a write meanwhile is told from the end of a lease", () =>
    assertNoticesChanges(source.etcd, directory),
  );
  await t.test("a failure leaves nothing, and the next try succeeds", () =>
    assertFailsCleanly(source.etcd, directory()),
  );
  await t.test("N183: --follow copies under writes, and finishes only when they have stopped", () =>
    assertFollows(source.etcd, directory()),
  );
  await t.test("a compaction that overtakes it is reported", () =>
    assertReportsCompaction(source.etcd, directory()),
  );
  await t.test("the HTTP port is not taken for an empty etcd", async () => {
    const { code, err } = await importFrom(source.cluster.node(1).apiAddress, "--dry-run");
    assert.notEqual(code, 0);
    assert.match(err, /etcd at http:.* can't be read/);
  });
});

test("import refuses flags that it can't honour, before it connects", async (t) => {
  const text = join(scratchFolder(t), "text");
  writeFileSync(text, "no PEM");
  const from = `--from-etcd ${await freeAddress()}`;
  const cases: readonly (readonly [string, RegExp])[] = [
    ["--dry-run", /FILE is missing/],
    [`${text} --id 2`, /--id has no effect without --from-etcd/],
    [`${text} --data-dir d`, /is no snapshot or database of etcd/],
    [`@${text}`, /without the @/],
    [`${from} --follow --dry-run`, /can't be used with --dry-run/],
    [`${text} ${from}`, /FILE can't be given with --from-etcd/],
    [from, /needs --data-dir/],
    [`${from} --dry-run --prefix a/`, /--prefix has no effect with --from-etcd/],
    [`${from} --dry-run --endpoint 127.0.0.1:1`, /--endpoint has no effect with --from-etcd/],
    [`${from},127.0.0.1:1 --dry-run`, /must be one http/],
    ["--from-etcd http://a:hidden@127.0.0.1:1 --dry-run", /not a URL with a user$/m],
    [`${from.replace(" ", " http://")} --dry-run --etcd-ca-file ${text}`, /with https/],
    [`${from} --dry-run --etcd-ca-file ${text}`, /must have a certificate, as PEM/],
    [`${from} --dry-run --etcd-key-file ${text}`, /must be given together/],
    [`${from} --dry-run --etcd-user root`, /CAUCUS_ETCD_PASSWORD/],
  ];
  for (const [line, expected] of cases) {
    const { code, err } = await runCommand(["import", ...line.split(" ")]);
    assert.match(err, expected);
    assert.equal(code, 2, line);
  }
});
