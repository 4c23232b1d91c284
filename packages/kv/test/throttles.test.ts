import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, readThrottles } from "../src/index.ts";
import { ROOT, SecuredState } from "./secured-state.ts";

const throttle = (caller: string, callsPerSecond: number): Command => ({
  kind: "set-throttle",
  caller,
  callsPerSecond,
});

test("throttles take level 12 and an operator, and a full list can still be changed", () => {
  assert.match(new SecuredState(11).outcome(ROOT, throttle("root", 1)), /level/);
  const secured = new SecuredState(12);
  assert.match(secured.outcome(secured.user("app"), throttle("root", 1)), /cluster:operate/);
  for (let at = 0; at < 256; at++) secured.outcome(ROOT, throttle(`user:${at}`, 1));
  assert.match(secured.outcome(ROOT, throttle("root", 1)), /at most 256/);
  secured.outcome(ROOT, throttle("user:0", 7));
  secured.outcome(ROOT, throttle("user:1", 0));
  assert.deepEqual(readThrottles(secured.state).slice(254), [
    { caller: "user:0", callsPerSecond: 7 },
  ]);
});
