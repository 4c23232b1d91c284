/** The routes that show who loads the cluster and what fills it, and that slow a caller down. */
import { isIP, SocketAddress } from "node:net";
import {
  type FromSchema,
  listThrottlesSchema,
  setThrottleSchema,
  topSchema,
  usageSchema,
} from "@caucus/api";
import { holdsSecret } from "@caucus/base";
import { type Caller, may, onKeys, prefixEnd, SUM_USAGE, type UsageRow } from "@caucus/node";
import {
  ADDRESS_PREFIX,
  addressCaller,
  clientNetwork,
  mergeRows,
  type Server,
  sumOfRows,
} from "@caucus/server";
import { invalid, ON_KEY, plain, rangeOf } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";

const ROWS_DEFAULT = 20;
const access = "cluster:operate";

export function registerLoadRoutes(app: TypedApp, { anybody, service }: Server): void {
  app.get("/api/top", plain(access, topSchema), async ({ caller, query }) => {
    const { depth = "2", sort = "calls" } = query;
    const limit = Number(query.limit ?? ROWS_DEFAULT);
    const surveys = await service.surveyTraffic({ depth: Number(depth), sort });
    const reports = surveys.flatMap(({ report }) => report?.traffic ?? []);
    const callers = mergeRows(
      reports.flatMap((each) => each.callers),
      sort,
    );
    const prefixes = mergeRows(
      reports.flatMap((each) => each.prefixes),
      sort,
    );
    const readable = prefixes.filter(({ name }) => mayRead(caller, Buffer.from(name)));
    return {
      total: sumOfRows(
        "",
        reports.map(({ total }) => total),
      ),
      callers: callers.slice(0, limit),
      prefixes: readable.slice(0, limit),
      is_filtered: readable.length < prefixes.length,
      missing: surveys
        .filter(({ report }) => report?.traffic === undefined)
        .map(({ label }) => ({ id: label, reason: "no answer" }) as const),
    };
  });
  app.get("/api/usage", { ...ON_KEY, schema: usageSchema }, async ({ caller, context, query }) => {
    const { depth = "1", prefix = "" } = query;
    const asked = { prefix, depth: Number(depth), limit: Number(query.limit ?? ROWS_DEFAULT) };
    const range = rangeOf(prefix, undefined);
    const options = { ...context.options, range };
    const { prefixes, total } = await caller.keyValues.runTask(SUM_USAGE, asked, options);
    return { total: usageBody(total), prefixes: prefixes.map(usageBody) };
  });
  const list = (): FromSchema<(typeof listThrottlesSchema.response)[200]> => ({
    throttles: service.throttles().map((each) => ({
      caller: each.caller,
      calls_per_second: each.callsPerSecond,
    })),
  });
  app.get("/api/throttles", plain(access, listThrottlesSchema), async ({ caller, context }) => {
    await caller.keyValues.history(context.options);
    return list();
  });
  app.put("/api/throttles", plain(access, setThrottleSchema), async ({ body, caller, context }) => {
    const [name, callsPerSecond] = [callerName(body.caller), body.calls_per_second];
    if (anybody !== undefined && callsPerSecond > 0 && !name.startsWith(ADDRESS_PREFIX))
      throw invalid(
        "a cluster without a secret has no users, so caller must be like address:10.0.0.7",
      );
    await caller.keyValues.write(
      { kind: "set-throttle", caller: name, callsPerSecond },
      context.options,
    );
    return list();
  });
}

function mayRead(caller: Caller, prefix: Uint8Array): boolean {
  return may(caller, onKeys("read", { from: prefix, to: prefixEnd(prefix) }));
}

/** Spells an address as `caucus top` does. The error does not repeat the text, which may be a token's secret. */
function callerName(text: string): string {
  if (/^(root|(token|cert|jwt|user|consul):\P{Cs}+)$/u.test(text) && !holdsSecret(text))
    return text;
  const address = text.replace(/^address:|(?<=::)\/64$/g, "");
  if (isIP(address) === 0)
    throw invalid(
      "caller must be a name that caucus top shows: an IP address, root, or one that begins with token:, user:, cert:, jwt: or consul:",
    );
  const family = isIP(address) === 4 ? "ipv4" : "ipv6";
  return addressCaller(clientNetwork(new SocketAddress({ address, family }).address));
}

function usageBody({
  historyBytes,
  ...row
}: UsageRow): FromSchema<(typeof usageSchema.response)[200]>["total"] {
  return { ...row, history_bytes: historyBytes };
}
