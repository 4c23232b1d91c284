import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import type { WorkClass } from "@caucus/base";
import { ProbeLane } from "./probe-lane.ts";

test("H28: a client that sends hundreds of health checks passes others with the first hundred", () => {
  const time = { nowMs: 0 };
  const classes: WorkClass[] = [];
  const slices = { run: (of: WorkClass): void => void classes.push(of) };
  const lane = new ProbeLane(slices, () => (time.nowMs += 0.001));
  const send = (remoteAddress: string, count: number): readonly WorkClass[] => {
    classes.length = 0;
    for (let sent = 0; sent < count; sent++) {
      lane.run({ remoteAddress } as Socket, "watching", () => {});
    }
    return [...classes];
  };
  const expected = Array.from({ length: 300 }, (_, sent) => (sent < 100 ? "watching" : "ordinary"));
  assert.deepEqual(send("10.0.0.1", 300), expected);
  assert.deepEqual(send("10.0.0.2", 1), ["watching"]);
  time.nowMs += 1_000;
  assert.deepEqual(send("10.0.0.1", 1), ["watching"]);
});

test("H38: health checks on the connections of their own port always pass others", () => {
  const classes: WorkClass[] = [];
  const lane = new ProbeLane({ run: (of) => void classes.push(of) }, () => 0);
  const socket = { remoteAddress: "10.0.0.1" } as Socket;
  lane.exempt(socket);
  for (let sent = 0; sent < 300; sent++) lane.run(socket, "watching", () => {});
  assert.deepEqual(new Set(classes), new Set(["watching"]));
});
