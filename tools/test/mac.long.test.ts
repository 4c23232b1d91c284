/** The README's two commands under an imitation of a Mac, in a copy of this tree that is not built yet. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { needs } from "@caucus/base/testing";
import { prepareMac, removeRocksBuild, runOnMac } from "./mac/imitation.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const NAMED = ["Linux", "/proc", "/dev/full", "127.0.0.2", "strace", "unshare", "rocksdb", "lmdb"];
const PRINT_NEEDS = `node --input-type=module -e '
  import { needs } from "@caucus/base/testing";
  console.log(process.platform, needs(...${JSON.stringify(NAMED)}).skip)'`;
const WRITE_AND_READ = `npm start &
  ask() { curl -sSf --retry 300 --retry-delay 1 --retry-all-errors "$@" 2>/dev/null; }
  url=http://127.0.0.1:10001/v1/kv/greeting
  ask -X PUT -d "from a Mac" $url && echo "read: $(ask "$url?raw")"`;

describe("on a Mac", needs("Linux", "unshare", "ip", "git", "curl", "rocksdb"), () => {
  let folder = "";
  before(() => {
    folder = mkdtempSync(join(tmpdir(), "mac-"));
    prepareMac(ROOT, folder);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  async function run(t: TestContext, script: string): Promise<string> {
    const { code, printed } = await runOnMac(folder, script, t.signal);
    assert.equal(code, 0, printed.slice(-20_000));
    return printed;
  }

  async function assertTestsPass(t: TestContext, command: string): Promise<void> {
    const printed = await run(t, command);
    const [tests = 0, pass = 0, fail, skipped = 0] = ["tests", "pass", "fail", "skipped"].map(
      (name) => Number([...printed.matchAll(new RegExp(`^# ${name} (\\d+)$`, "gm"))].at(-1)?.[1]),
    );
    t.diagnostic(`${command}: ${pass} of ${tests} tests passed, and ${skipped} were skipped`);
    assert.equal(fail, 0);
    assert.ok(skipped > 0 && pass > 3 * skipped, `${pass} passed, ${skipped} skipped`);
  }

  it("npm start builds, and serves a write", async (t) => {
    assert.match(await run(t, WRITE_AND_READ), /read: from a Mac$/m);
  });

  it("the tests of storage pass where RocksDB loads, but auto chooses LMDB", async (t) => {
    assert.match(await run(t, PRINT_NEEDS), /^darwin not available: .*, unshare$/m);
    await assertTestsPass(t, "npm test -- packages/storage");
  });

  it("npm test passes without RocksDB", async (t) => {
    removeRocksBuild(folder);
    assert.equal(
      await run(t, PRINT_NEEDS),
      `darwin not available: ${NAMED.slice(0, -1).join(", ")}\n`,
    );
    await assertTestsPass(t, "npm test");
  });
});
