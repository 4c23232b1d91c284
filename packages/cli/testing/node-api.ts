/**
 * Calls the HTTP API of a real node in tests. `ask` returns every answer unchanged, even an error.
 */

import assert from "node:assert/strict";
import type { ClusterBody, RecordBody } from "@caucus/api";
import type { RootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";

const ASK_LIMIT_MS = 30_000;

/** For requests that must succeed: on a busy machine the default of 5 s can be too short. */
const PATIENTLY = "timeout_ms=25000";

export interface Answer {
  readonly status: number;
  /** The parsed JSON, or the text if it is not JSON. */
  readonly body: unknown;
}

export interface AskOptions {
  /** Sent as JSON by POST; without it the request is a GET. */
  readonly json?: unknown;
  /** Default 30,000. */
  readonly limitMs?: number;
}

/** A node as its clients know it: the address of its HTTP server. */
export interface Endpoint {
  readonly apiAddress: string;
  /** If present, requests use HTTPS with these certificates. */
  readonly tls?: (Partial<RootCredentials> & { readonly rejectUnauthorized?: boolean }) | undefined;
}

/** Rejects only when the node can't be reached or does not answer within the limit. */
export async function ask(
  { apiAddress, tls }: Endpoint,
  path: string,
  { json, limitMs = ASK_LIMIT_MS }: AskOptions = {},
): Promise<Answer> {
  const signal = AbortSignal.timeout(limitMs);
  if (tls !== undefined) {
    const { status, text } = await requestHttps(`https://${apiAddress}${path}`, {
      ...tls,
      json,
      signal,
    });
    return { status, body: parsed(text) };
  }
  const response = await fetch(`http://${apiAddress}${path}`, {
    signal,
    ...(json === undefined
      ? {}
      : {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify(json),
        }),
  });
  const text = await response.text();
  return { status: response.status, body: parsed(text) };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Writes a key, checks that the write was acknowledged, and returns the revision. */
export async function write(node: Endpoint, key: string, value: string): Promise<number> {
  const { status, body } = await ask(node, `/api/write?${PATIENTLY}`, { json: { key, value } });
  assert.equal(status, 200, JSON.stringify(body));
  return (body as { revision: number }).revision;
}

/** A linearizable read that must succeed. */
export async function readConsistent(node: Endpoint, key: string): Promise<RecordBody> {
  return await readVia(node, "/api/consistent_read/", key);
}

/** What the node itself holds, without asking other nodes. */
export async function readLocal(node: Endpoint, key: string): Promise<RecordBody> {
  return await readVia(node, "/api/read/", key);
}

async function readVia(node: Endpoint, path: string, key: string): Promise<RecordBody> {
  const { status, body } = await ask(node, `${path}${encodeURIComponent(key)}?${PATIENTLY}`);
  assert.equal(status, 200, JSON.stringify(body));
  return body as RecordBody;
}

/** Why `/readyz` says that the node is not ready; empty when it is. */
export async function notReadyReasons(node: Endpoint): Promise<readonly string[]> {
  const { status, body } = await ask(node, "/readyz");
  const { ready, reasons } = body as { ready: boolean; reasons: readonly string[] };
  assert.equal(status, ready ? 200 : 503);
  return reasons;
}

/** `GET /api/cluster`. */
export async function clusterView(node: Endpoint): Promise<ClusterBody> {
  const { status, body } = await ask(node, "/api/cluster");
  assert.equal(status, 200, JSON.stringify(body));
  return body as ClusterBody;
}

/** The value of a series of `/metrics/prometheus`, named with its labels. NaN if there is none. */
export async function metric(node: Endpoint, series: string): Promise<number> {
  const lines = String((await ask(node, "/metrics/prometheus")).body).split("\n");
  return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
}
