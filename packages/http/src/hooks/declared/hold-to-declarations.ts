/**
 * H47: a route honours what its schema declares: query parameters, headers and a body. Whatever else
 * asks for a condition or an option is refused here, so that no route can overlook it.
 */
import { retentionSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { integerOf, invalid, isRead, nameType } from "@caucus/server/http";
import type {
  FastifyInstance,
  FastifyRequest,
  preParsingHookHandler,
  preValidationHookHandler,
  RouteHandlerMethod,
  RouteOptions,
} from "fastify";
import { conditionRefusal, objectionToContent, refusedConditions } from "./given-headers.ts";
import { type DeclaredQuery, objectionToQuery, plain } from "./given-parameters.ts";

/** The part of a schema that says which names a query, the headers or a body may have. */
interface Fields {
  readonly properties?: object;
  readonly additionalProperties?: unknown;
}

/** The schema of a parameter, which is text. That of an integer has its range. */
interface Ranged {
  readonly "x-range"?: readonly [min: number, max: number];
}

const { timeout_ms: TIMEOUT } = retentionSchema.querystring.properties;

/** What programs send when they have nothing to say, but must send a body. */
const NOTHING: readonly string[] = ["{}", "[]", "null", '""'];
const NOTHING_BYTES_MAX = 8;

/** How bytes begin that have fields, as JSON or as a form. */
const FIELDS = /^\s*(\{\s*"|[\w-]+=)/;

/**
 * Concerns all routes that are registered later. A request that an agent passes on is judged by the
 * member.
 */
export function holdToDeclarations(app: FastifyInstance): void {
  const parameters = new Set<string>();
  app.addHook("onRoute", (route) => {
    const { body, querystring } = route.schema ?? {};
    const declared = namesIn(querystring);
    for (const name of declared) parameters.add(plain(name));
    route.preParsing = [route.preParsing ?? [], judgeHead(route, parameters)].flat();
    if (!isStrict(route) && !declared.includes("timeout_ms")) route.handler = inTime(route.handler);
    const isBodyRead = [route.method].flat().some((name) => name !== "GET" && name !== "HEAD");
    // A route that may do without its body has no schema for it, but a limit.
    if (!isBodyRead || body !== undefined || route.bodyLimit !== undefined) return;
    route.preValidation = [route.preValidation ?? [], requireNoBody].flat();
  });
}

function namesIn(schema: unknown): readonly string[] {
  return Object.keys((schema as Fields | undefined)?.properties ?? {});
}

function isStrict({ schema }: RouteOptions): boolean {
  return (schema?.querystring as Fields | undefined)?.additionalProperties === false;
}

/** `parameters` are those of all routes. */
function judgeHead(route: RouteOptions, parameters: ReadonlySet<string>): preParsingHookHandler {
  // Some routes of the dialects write although their method is GET.
  const ofGet = judgeOf(route, route.access?.endsWith(":write") === true ? parameters : undefined);
  const ofOthers = judgeOf(route, parameters);
  return (request, _reply, _payload, done) => {
    const isGet = request.method === "GET" || request.method === "HEAD";
    done((isGet ? ofGet : ofOthers)(request) ?? null);
  };
}

/** Without `parameters`, for requests that only read, and whose answer a cache may have. */
function judgeOf(
  route: RouteOptions,
  parameters: ReadonlySet<string> | undefined,
): (request: FastifyRequest) => Error | undefined {
  const { body, headers: taken, querystring } = route.schema ?? {};
  const conditions = refusedConditions(namesIn(taken), parameters === undefined);
  const declared: DeclaredQuery = {
    isStrict: isStrict(route),
    declared: [...new Set([...namesIn(querystring), ...(isStrict(route) ? [] : ["timeout_ms"])])],
    options: parameters === undefined ? [] : [new Set(namesIn(body).map(plain)), parameters],
  };
  const fields: Record<string, Ranged> = { ...(querystring as Fields | undefined)?.properties };
  if (!declared.isStrict) fields["timeout_ms"] ??= TIMEOUT;
  const ranges = Object.entries(fields).flatMap(([name, field]) =>
    field["x-range"] ? [{ name, range: field["x-range"] }] : [],
  );
  return (request) => {
    const { headers, method, query } = request;
    for (const { key, name } of conditions) {
      if (headers[key] !== undefined) return conditionRefusal(name, `${method} ${route.url}`);
    }
    // Consul's routes refuse parameters themselves, so that theirs do not become options of all others.
    const given = route.api === "consul" ? {} : (query as Record<string, unknown>);
    const found = objectionToContent(request) ?? objectionToQuery(given, declared);
    for (const { name, range } of found === undefined ? ranges : []) {
      const text = (query as Record<string, unknown>)[name];
      if (text !== undefined) integerOf(name, String(text), range);
    }
    if (found !== undefined || method !== "GET" || !declared.isStrict) return found;
    // Nobody reads the body of a GET, so only its length can tell.
    return Number(headers["content-length"]) > NOTHING_BYTES_MAX
      ? invalid(`GET ${route.url} takes no body; its options are query parameters`)
      : undefined;
  };
}

const requireNoBody: preValidationHookHandler = ({ body }, _reply, done) => {
  const found = contentOf(body);
  done(found === undefined ? found : invalid(`the body must be empty or {}, not ${found}`));
};

/** Undefined if the body asks for nothing, like a value that a helper sends with PUT and DELETE alike. */
function contentOf(body: unknown): string | undefined {
  if (Buffer.isBuffer(body)) return FIELDS.test(body.toString("latin1")) ? "fields" : undefined;
  if (body === undefined || NOTHING.includes(JSON.stringify(body))) return undefined;
  return `${nameType(body)} with content`;
}

/** Honours `?timeout_ms=` for a route that has no limit of its own to set. Its work goes on. */
function inTime(handler: RouteHandlerMethod): RouteHandlerMethod {
  return function (request, reply) {
    const { timeoutMs } = request.context.transport;
    const answer = handler.call(this, request, reply);
    if (timeoutMs === undefined || !(answer instanceof Promise)) return answer;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        const options = isRead(request) ? {} : ({ outcome: "unknown" } as const);
        reject(new CaucusError("timeout", `no answer within ${timeoutMs} ms`, options));
      }, timeoutMs);
      answer.finally(() => clearTimeout(timer)).then(resolve, reject);
    });
  };
}
