import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import threads from "node:worker_threads";
import { ThreadedHash } from "./threaded-hash.ts";

test("the digest is the plain one, with and without a thread", async () => {
  for (const pieces of [0, 3, 40]) {
    using threaded = new ThreadedHash();
    const plain = createHash("sha256");
    for (let at = 0; at < pieces; at++) {
      const piece = new Uint8Array(500_000).fill(at).subarray(0, at % 7 === 0 ? 0 : 400_000 + at);
      plain.update(piece);
      void threaded.update(piece);
    }
    assert.equal(await threaded.digest(), plain.digest("hex"));
  }
});

test("a hash whose thread is gone leaves nobody waiting, and gives no digest", async () => {
  const hash = new ThreadedHash();
  const updated = hash.update(new Uint8Array(9_000_000));
  hash[Symbol.dispose]();
  await updated;
  await assert.rejects(hash.digest(), /closed/);
});

test("without a thread, the digest is the same", async (t) => {
  const worker = t.mock.method(threads, "Worker", function refuse() {
    throw new Error("EAGAIN");
  });
  syncBuiltinESMExports();
  t.after(() => {
    worker.mock.restore();
    syncBuiltinESMExports();
  });
  using hash = new ThreadedHash();
  const expected = createHash("sha256");
  for (let at = 0; at < 12; at++) {
    const piece = new Uint8Array(1_024 * 1_024).fill(at);
    expected.update(piece);
    void hash.update(piece);
  }
  assert.equal(await hash.digest(), expected.digest("hex"));
  assert.equal(worker.mock.callCount(), 1);
});
