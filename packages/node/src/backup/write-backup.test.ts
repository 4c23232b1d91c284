import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { testContext } from "../../test/test-context.ts";
import { PinnedSnapshot } from "../replica/pinned-snapshot.ts";
import { readPages } from "./write-backup.ts";

test("a turn that a busy node refuses is asked for again", async () => {
  let refusals = 2;
  const call = async <Result>(_: unknown, work: () => Result): Promise<Result> =>
    refusals-- > 0 ? Promise.reject(CaucusError.overloaded("busy")) : work();
  const context = testContext({ sleep: () => nextTurn() });
  const empty = { get: () => undefined, scan: () => [], next: () => [], close() {} };
  const pinned = new PinnedSnapshot(context, empty);
  assert.equal((await readPages({ ...context, slices: { call } }, pinned).next()).done, true);
  assert.equal(pinned.isOpen, false);
});
