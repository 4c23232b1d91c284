import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { freePorts } from "@caucus/base/testing";
import { RPC_DEFAULTS } from "../rpc-config.ts";
import { dial } from "./dial.ts";
import { errorInTrailers, isNobodyListening, trailersOf } from "./grpc-status.ts";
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
      const error = errorInTrailers({ "grpc-status": `${code}`, "grpc-message": said }, ADDRESS);
      assert.match(`${error?.message}`, /127.*[a-z)]$/);
      assert.doesNotMatch(`${error?.message}`, /balancing/);
    }
  }
});

test("passes on what a node has said, whatever its letters", () => {
  const sent = trailersOf(new CaucusError("conflict", "label 3 is 100 % in üse\n\ud800"));
  const received = Object.fromEntries(Object.entries(sent).map(([name, v]) => [name, `${v}`]));
  assert.match(`${received["grpc-message"]}`, /^[!-~]+$/);
  const error = errorInTrailers(received, ADDRESS);
  assert.equal(error?.code, "conflict");
  assert.equal(error.message, "127.0.0.1:1: label 3 is 100 % in üse\n\ufffd");
});
