import { once } from "node:events";
import { formatAddress } from "@caucus/base";
import { ask } from "@caucus/cli/testing";
import { WebSocket } from "ws";
import type { HttpRequest, HttpTarget } from "../http-load.ts";

/** How a system is asked about leases. Keys need no escaping in a path. */
export interface LeaseApi {
  /** The requests that grant a lease and give it a key, in their order. */
  grant(lease: number, key: string, ttlMs: number): readonly HttpRequest[];
  /** The leader that a node knows, under any name that tells it from the others. */
  leader(node: HttpTarget): Promise<string | undefined>;
  /** Calls `ended` for each key below `prefix` that is deleted from now on. */
  connect(node: HttpTarget, prefix: string, ended: () => void): Promise<LeaseConnection>;
  count(node: HttpTarget, prefix: string): Promise<number>;
}

export interface LeaseConnection {
  renew(leases: readonly number[]): void;
  close(): void;
}

export async function openSocket({ host, port }: HttpTarget, path: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${host}:${port}${path}`);
  await once(socket, "open");
  return socket;
}

/** A GET, or a POST if there is a body. */
export async function askJson(node: HttpTarget, path: string, json?: object): Promise<unknown> {
  return (await ask({ apiAddress: formatAddress(node) }, path, { json })).body;
}
