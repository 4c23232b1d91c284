import assert from "node:assert/strict";
import { test } from "node:test";
import { type CpuProfile, costsBy, functionOf, packageOf } from "./costs.ts";

const frame = (functionName: string, url: string) => ({ functionName, url, lineNumber: 9 });

test("costs are shares of the time in which something ran", () => {
  const profile: CpuProfile = {
    nodes: [
      { id: 1, callFrame: frame("(idle)", "") },
      { id: 2, callFrame: frame("step", "file:///x/packages/raft/src/core/step.ts") },
      { id: 3, callFrame: frame("step", "file:///x/packages/raft/src/core/step.ts") },
      { id: 4, callFrame: frame("write", "node:internal/streams/writable") },
    ],
    samples: [1, 2, 3, 4],
    timeDeltas: [1000, 10, 20, 10],
  };
  assert.deepEqual(costsBy(profile, packageOf), [
    { name: "@caucus/raft", share: 0.75 },
    { name: "node:streams", share: 0.25 },
  ]);
  assert.equal(costsBy(profile, functionOf)[0]?.name, "step core/step.ts:10 [@caucus/raft]");
});

test("a package is named as it is installed", () => {
  const url = "file:///x/node_modules/@grpc/grpc-js/build/src/call.js";
  assert.equal(packageOf(frame("send", url)), "@grpc/grpc-js");
  assert.equal(packageOf(frame("(garbage collector)", "")), "(garbage collector)");
});
