/** Requests as data, for tables of cases. */
import assert from "node:assert/strict";
import type { Api } from "./api.ts";

/** A method with a path, and a JSON body. */
export type Request = readonly [string, object?];

export const put = (key: string, query = ""): Request => [`PUT /api/kv/${key}${query}`, {}];
export const compact = (revision: number): Request => ["POST /api/kv/compact", { revision }];
export const grant = (id: string, ttl_ms = 10_000): Request => ["POST /api/leases", { id, ttl_ms }];
export const txn = (...operations: readonly string[]): Request => [
  "POST /api/txn",
  {
    success: operations.map((operation) => {
      const [op, key] = operation.split(" ");
      return op === "put" ? { op, key, value: "x" } : { op, key };
    }),
  },
];

export function send(api: Api, [line, body]: Request): ReturnType<Api["send"]> {
  const [method = "", path = ""] = line.split(" ");
  const headers = body === undefined ? {} : { "content-type": "application/json" };
  return api.send(
    method,
    path,
    { accept: "application/json", ...headers },
    body && JSON.stringify(body),
  );
}

export async function sendAll(api: Api, requests: readonly Request[]): Promise<void> {
  for (const request of requests) {
    const { status, text } = await send(api, request);
    assert.ok(status < 300, `${request[0]}: ${text}`);
  }
}
