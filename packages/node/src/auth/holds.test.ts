import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { Holds } from "./holds.ts";

test("N101: of the streams of one credential, only one is judged until a right changes", async () => {
  let [version, judged, wake] = [1, 0, () => {}];
  let isDenied = (_stream: number) => false;
  const sleep = () => new Promise<void>((resolve) => (wake = resolve));
  const holds = new Holds({ signal: new AbortController().signal, sleep }, () => version);
  const ended: number[] = [];
  for (let stream = 0; stream < 100; stream++) {
    const denial = () => {
      judged++;
      return isDenied(stream) ? new CaucusError("permission_denied", "no") : undefined;
    };
    holds.add(
      denial,
      () => ended.push(stream),
      () => {},
      `token ${stream % 2}`,
    );
  }
  const look = () => nextTurn(wake());
  await look();
  assert.equal(judged, 2);

  [version, isDenied] = [2, (stream) => stream === 7];
  await look();
  assert.deepEqual(ended, [7]);

  // An expiry changes no version.
  isDenied = (stream) => stream % 2 === 0;
  await look();
  assert.equal(ended.length, 51);
});
