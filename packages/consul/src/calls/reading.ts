/** How the routes that only members answer (keys, sessions, transactions) read and write. */
import type { ReadOptions, WriteOptions } from "@caucus/node";
import { ELECTION_WAIT_MS } from "@caucus/server/internal";
import { leaderLabel } from "@caucus/server/internal/http";
import { type ConsulCall, type ConsulContext, setIndex } from "./routes.ts";

export function readOptionsOf({ query, request }: ConsulCall): ReadOptions {
  const maxStaleMs = query.durationMs("max_stale") || undefined;
  const isLocal = query.has("stale") || maxStaleMs !== undefined;
  const timeoutMs = query.has("index") || query.has("consistent") ? ELECTION_WAIT_MS : undefined;
  return {
    consistency: isLocal ? "local" : "linearizable",
    maxStaleMs,
    timeoutMs,
    ticket: request.ticket,
  };
}

export function writeOptionsOf({ request }: ConsulCall, { config }: ConsulContext): WriteOptions {
  return { forward: config.forwardWrites, ticket: request.ticket, room: request.room };
}

export function tellIndex(call: ConsulCall, { config, node }: ConsulContext, index: number): void {
  const isLocal = readOptionsOf(call).consistency === "local";
  const contactMs = isLocal ? config.registry?.registry.sinceContactMs : 0;
  // A linearizable read has just heard from the leader, and the node's status is costly to gather.
  setIndex(call.reply, Math.max(1, index), !isLocal || leaderLabel(node) !== undefined, contactMs);
}

/** Joins the arrays of all pages. */
export async function* piecesOf<Page>(
  pages: AsyncIterable<Page>,
  arrayOf: (page: Page) => string,
): AsyncGenerator<string> {
  let before = "[";
  for await (const page of pages) {
    const items = arrayOf(page).slice(1, -1);
    if (items === "") continue;
    yield before + items;
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
}
