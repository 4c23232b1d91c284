import type { RouteRequest } from "@caucus/server/internal/http";

const OF_KEYS =
  /\/(kv|read|consistent_read|write|delete|api\/(watch|changes|usage|locks|elections))(\/\*|\/:\w+)?$/;

/** For each declared route, whether it names keys. */
const namesKeys = new Map<string, boolean>();

type Fields = Readonly<Record<string, unknown>> | null | undefined;

/** The key under whose prefixes `caucus top` counts a request. Transactions note theirs on the ticket. */
export function firstKey(request: RouteRequest, route: string = ""): string | undefined {
  if (!namesKeys.has(route)) namesKeys.set(route, OF_KEYS.test(route));
  if (namesKeys.get(route) !== true) return undefined;
  const params = request.params as Fields;
  const query = request.query as Fields;
  const key =
    params?.["*"] ||
    params?.["name"] ||
    params?.["key"] ||
    query?.["key"] ||
    query?.["prefix"] ||
    query?.["from"] ||
    (request.body as Fields)?.["key"] ||
    "";
  return typeof key === "string" ? key : undefined;
}
