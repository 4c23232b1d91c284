import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeOptions, resolveNodeConfig } from "./node-options.ts";

const GOOD: NodeOptions = {
  label: 1,
  rpcAddress: "127.0.0.1:1",
  apiAddress: "127.0.0.1:1",
  storage: "memory",
};

test("what is not given has its default", () => {
  const config = resolveNodeConfig({ ...GOOD, autopilot: { settleMs: undefined } });
  assert.deepEqual(
    [config.gossipLookMs, config.autopilot.settleMs, config.join],
    [3_000, 10_000, []],
  );
});

test("says everything that is wrong at once", () => {
  const options = {
    ...GOOD,
    label: 0,
    autopilot: { settleMs: -1 },
    raft: { heartbeatIntervalMs: 201 },
  };
  assert.throws(() => resolveNodeConfig(options), {
    message:
      "label must be a positive integer, not 0; " +
      "settleMs must be an integer from 0 to 3600000 ms, not -1; " +
      "heartbeatIntervalMs must be at most a third of electionTimeoutMs (600), not 201",
  });
});

for (const [options, says] of [
  [{ label: 0 }, /label must be a positive integer.*, not 0/],
  [{ bootstrapExpect: 0 }, /bootstrapExpect must be an integer from 1 to 64.*, not 0/],
  [{ bootstrapExpect: 65 }, /bootstrapExpect must be .*, not 65/],
  [{ bootstrapExpect: 2.5 }, /bootstrapExpect must be .*, not 2.5/],
  [{ bootstrapExpect: 3, bootstrap: true }, /bootstrap must be false if bootstrapExpect is set/],
  [{ gossipLookMs: -1 }, /gossipLookMs must be an integer from 0.*, not -1/],
  [{ autopilot: { settleMs: Number.NaN } }, /settleMs must be .*, not NaN/],
  [{ autopilot: { deadVoterAfterMs: 0 } }, /deadVoterAfterMs must be an integer from 1.*, not 0/],
  [{ autopilot: { replaceAfterMs: 0 } }, /replaceAfterMs must be an integer from 1.*, not 0/],
  [{ rpcAddress: "127.0.0.1:0" }, /rpcAddress must be host:port.*, not "127.0.0.1:0"/],
  [{ storage: "rocksdb" }, /dataDirectory must be a path.*, not undefined/],
] as const) {
  test(`refuses ${JSON.stringify(options)} and says why`, () => {
    assert.throws(() => resolveNodeConfig({ ...GOOD, ...options }), {
      code: "invalid_argument",
      message: says,
    });
  });
}
