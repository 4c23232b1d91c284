import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { describeFailure, fromServiceError, toStatus } from "./grpc-status.ts";

const ADDRESS = "127.0.0.1:1";

function failure(code: status, details: string, metadata: Metadata = new Metadata()): ServiceError {
  const message = `${code} ${status[code]}: ${details}`;
  return Object.assign(new Error(message), { code, details, metadata });
}

test("N52: names the reason why there is no connection, and nothing around it", async () => {
  // No process listens on a reserved port.
  const client = new Client(ADDRESS, credentials.createInsecure());
  const failed = await new Promise<ServiceError>((resolve, reject) => {
    const pass = (bytes: Buffer): Buffer => bytes;
    client.makeUnaryRequest("/x/Y", pass, pass, Buffer.alloc(0), (error) =>
      error === null ? reject(new Error("it was answered")) : resolve(error),
    );
  });
  client.close();
  const error = fromServiceError(failed, ADDRESS);
  assert.equal(error.code, "unavailable");
  assert.equal(error.message, "127.0.0.1:1 can't be reached (ECONNREFUSED)");
});

test("N52: no failure of a call ends in an empty reason or in words of the gRPC library", () => {
  const sentences = Object.values(status)
    .filter((code) => typeof code === "number")
    .flatMap((code) => [failure(code, ""), failure(code, "Call dropped by load balancing policy")])
    .map((error) => describeFailure(error, ADDRESS));
  for (const sentence of sentences) {
    assert.match(sentence, /[a-z)]$/);
    assert.doesNotMatch(sentence, /balancing|UN[A-Z]+|\d{1,2} [A-Z]/);
  }
});

test("passes on what a node has said", () => {
  const said = toStatus(new CaucusError("conflict", "label 3 is in use"));
  const { code, details, metadata } = said;
  const error = fromServiceError(failure(code, details, metadata), ADDRESS);
  assert.deepEqual([error.code, error.message], ["conflict", "127.0.0.1:1: label 3 is in use"]);
});
