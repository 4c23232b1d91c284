/**
 * `gossip-kv`, the gossip key-value store: each node writes its own keys, and gossip carries them
 * to all others. Every route is a GET, even those that write. A HEAD request must never write, so
 * the writing routes do not accept it.
 */
import { deleteKeySchema, setKeySchema } from "@caucus/api/dialects/gossip-kv";
import { invalid, refuseBadEncoding, sendProblem } from "@caucus/server/http";
import { refuseUnprovenPages } from "../hooks/browser-guard.ts";
import type { Dialect, RouteContext } from "../route-context.ts";
import { registerGossipState } from "../routes/cluster/gossip-state.ts";
import { dialectPrefix } from "../schemas/dialect-names.ts";
import type { TypedApp } from "../schemas/schema-types.ts";

const PREFIX: string = dialectPrefix("gossip-kv");

/** Also served with a trailing slash, because the test program of the Rust library uses one. */
const SET_PATHS = ["/set_kv", "/set_kv/"] as const;
const DELETE_PATHS = ["/mark_for_deletion", "/mark_for_deletion/"] as const;

const PATHS: ReadonlySet<string> = new Set([
  ...["/", ...SET_PATHS, ...DELETE_PATHS].flatMap((path) => [path, PREFIX + path]),
  PREFIX,
]);

export const gossipKv: Dialect = {
  name: "gossip-kv",
  summary: "Keys that belong to one node each, and that gossip spreads to all",
  isOfGossip: true,
  register,
  /** The documentation of the original program promises "Invalid request" for a wrong method. */
  refuse(path, problem, reply) {
    if (problem.code !== "method_not_allowed" || !PATHS.has(path)) return undefined;
    return sendProblem(reply, { ...problem, detail: `Invalid request: ${problem.detail}` });
  },
};

/**
 * At the root, `/` belongs to the canonical API, so this dialect serves it only under its prefix.
 */
function register(app: TypedApp, { config }: RouteContext, prefix: string): void {
  const { gossip, slices } = config;
  if (gossip === undefined) return;
  if (prefix !== "") registerGossipState(app, gossip, slices, prefix);
  for (const path of SET_PATHS) {
    app.get(
      prefix + path,
      {
        access: "gossip:write",
        kind: "plain",
        servedBy: "node",
        schema: { ...setKeySchema, hide: path.endsWith("/") },
        exposeHeadRoute: false,
        onRequest: refuseUnprovenPages,
        preValidation: refuseBadEncoding,
      },
      async (request) => {
        gossip.set(checkKey(request.query.key), request.query.value);
        return { status: true };
      },
    );
  }
  for (const path of DELETE_PATHS) {
    app.get(
      prefix + path,
      {
        access: "gossip:write",
        kind: "plain",
        servedBy: "node",
        schema: { ...deleteKeySchema, hide: path.endsWith("/") },
        exposeHeadRoute: false,
        onRequest: refuseUnprovenPages,
        preValidation: refuseBadEncoding,
      },
      async (request) => {
        gossip.delete(checkKey(request.query.key));
        return { status: true };
      },
    );
  }
}

function checkKey(key: string): string {
  if (key === "") throw invalid("key must not be empty");
  return key;
}
