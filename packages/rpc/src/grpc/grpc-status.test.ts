import assert from "node:assert/strict";
import { test } from "node:test";
import type { CaucusError } from "@caucus/base";
import { freePorts } from "@caucus/base/testing";
import { RPC_DEFAULTS } from "../rpc-config.ts";
import { dial } from "./dial.ts";
import { errorInTrailers, isNobodyListening } from "./grpc-status.ts";
import { Reach } from "./reach.ts";

const ADDRESS = "127.0.0.1:1";

test("N52: names the reason why there is no connection, and nothing around it", async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const { socket } = dial({ address }, { config: RPC_DEFAULTS, reach: new Reach() });
  await assert.rejects(socket, (error: CaucusError) => {
    assert.equal(error.code, "unavailable");
    assert.equal(error.message, `${address} can't be reached (ECONNREFUSED)`);
    return isNobodyListening(error);
  });
});

test("N52: no failure of a call ends in an empty reason or in words of a gRPC library", () => {
  for (let code = 1; code <= 17; code++) {
    for (const said of ["", "Call dropped by load balancing policy"]) {
      const error = errorInTrailers(
        new Map([
          ["grpc-status", `${code}`],
          ["grpc-message", said],
        ]),
        ADDRESS,
      );
      assert.match(`${error?.message}`, /127.*[a-z)]$/);
      assert.doesNotMatch(`${error?.message}`, /balancing/);
    }
  }
});
