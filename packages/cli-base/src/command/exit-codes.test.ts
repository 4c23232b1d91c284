import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { getSystemErrorName } from "node:util";
import { isDiskFull } from "./exit-codes.ts";

test("a disk is full if it lacks space or quota, however Node.js names the error", () => {
  const failureOf = (number: number) => {
    const errno = -number;
    const cause = Object.assign(new Error("write"), { errno, code: getSystemErrorName(errno) });
    return new Error("can't save", { cause });
  };
  const { EDQUOT, EIO, ENOSPC } = constants.errno;
  assert.deepEqual([ENOSPC, EDQUOT, EIO].map(failureOf).map(isDiskFull), [true, true, false]);
});
