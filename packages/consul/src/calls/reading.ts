/** How the routes that only members answer (keys, sessions, transactions) read and write. */
import type { ReadOptions, RequiredPermission, WriteOptions } from "@caucus/node";
import { ELECTION_WAIT_MS, PAGE_BYTES, type ResponseMemory } from "@caucus/server";
import { leaderLabel, sendLong } from "@caucus/server/http";
import { type ConsulCall, type ConsulContext, JSON_TYPE, setIndex } from "./routes.ts";

export function readOptionsOf({ query, request }: ConsulCall): ReadOptions {
  const maxStaleMs = query.durationMs("max_stale") || undefined;
  const isLocal = query.has("stale") || maxStaleMs !== undefined;
  const timeoutMs = query.has("index") || query.has("consistent") ? ELECTION_WAIT_MS : undefined;
  return {
    consistency: isLocal ? "local" : "linearizable",
    maxStaleMs,
    timeoutMs,
    context: request.context,
  };
}

export function writeOptionsOf({ request }: ConsulCall, { config }: ConsulContext): WriteOptions {
  return { forward: config.forwardWrites, context: request.context };
}

export function tellIndex(call: ConsulCall, { config, node }: ConsulContext, index: number): void {
  const isLocal = readOptionsOf(call).consistency === "local";
  const contactMs = isLocal ? config.registry?.registry.sinceContactMs : 0;
  // A linearizable read has just heard from the leader, and the node's status is costly to gather.
  setIndex(call.reply, Math.max(1, index), !isLocal || leaderLabel(node) !== undefined, contactMs);
}

/** Sends the items of all pages as one array, which has no single revision. */
export async function sendPages(
  { query, reply, request }: ConsulCall,
  { server }: ConsulContext,
  permissions: readonly RequiredPermission[],
  pages: () => AsyncIterator<readonly object[]>,
): Promise<unknown> {
  async function* pieces(memory: ResponseMemory): AsyncGenerator<Uint8Array> {
    let before = "[";
    for (const source = pages(); ; ) {
      const { done, value } = await memory.readPage(PAGE_BYTES, 1, () => source.next());
      if (done === true) break;
      if (value.length === 0) continue;
      yield Buffer.from(before + query.json(value).slice(1, -1));
      before = ",";
    }
    yield Buffer.from(before === "[" ? "[]" : "]");
  }
  const response = await server.longResponses.get(request.context, {
    permissions,
    build: async (memory) => ({ revision: 0, ...(await memory.gather(pieces(memory))) }),
  });
  return sendLong(reply.type(JSON_TYPE), response);
}
