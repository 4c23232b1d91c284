/**
 * Checks the API against its own OpenAPI document. Random requests are made from the schemas, both
 * valid and invalid, and sent to a node in every state. Every answer must be as documented.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "@caucus/node";
import * as fc from "fast-check";
import type { FakeKvService } from "../testing/index.ts";
import { type Api, apiOf, createApi, type Reply } from "./api.ts";
import { withGossip } from "./gossip-api.ts";
import {
  assertDocumented,
  documentOf,
  isAllowed,
  type OpenApiDocument,
  type OpenApiOperation,
  operationsOf,
  type Parameter,
} from "./openapi-document.ts";
import { arbitraryOf, type Schema } from "./schema-arbitrary.ts";
import { serveSecured } from "./secured-api.ts";

interface Request {
  readonly url: string;
  /** The body as sent; undefined sends none. */
  readonly body: string | undefined;
}

/** The states that the service may be in when a request arrives. */
const CONDITIONS: Readonly<Record<string, (service: FakeKvService) => void>> = {
  healthy: (service) => {
    service.reset();
    void service.addLearner({ label: 2, address: "127.0.0.1:21002" });
    // It gets the id that the schemas have as an example.
    void service.write({ kind: "grant-lease", lease: 0n, ttlMs: 10_000 });
    const claim = { lock: Buffer.from("backup"), lease: 1099511627777n, value: Buffer.of(0xff) };
    void service.write({ kind: "acquire-lock", ...claim, mayWait: false });
    for (const key of ["hello", "a", "b", "1", "2"]) {
      service.putBytes(Buffer.from(key), Buffer.from("x"));
    }
  },
  waiting: (service) => service.reset({ initialized: false }),
  leaderless: (service) => service.failWith("no_leader", "none", { outcome: "not_applied" }),
  elsewhere: (service) => service.failWith("not_leader", "node 2 leads", { leader: 2 }),
  slow: (service) => service.failWith("timeout", "too late", { outcome: "unknown" }),
  full: (service) => service.failWith("overloaded", "full", { retryAfterSeconds: 2 }),
  refusing: (service) => service.failWith("conflict", "not now"),
  poisoned: (service) => {
    service.failWith("poisoned", "the disk failed");
    service.setStatus({ state: "poisoned" });
  },
};

function prepareFake(service: FakeKvService, condition: string): void {
  service.failWith(undefined);
  service.setStatus({});
  CONDITIONS[condition]?.(service);
}

/** Mostly the healthy state, so that most requests can succeed. */
const conditions = fc.oneof(
  { weight: 5, arbitrary: fc.constant("healthy") },
  { weight: 5, arbitrary: fc.constantFrom(...Object.keys(CONDITIONS)) },
);

/** These operations wait for nodes that do not exist, or remove the node from its own cluster. */
const NEEDS_OTHERS = /learner|\/join|\/leave|member|transfer|promote|demote/;

/** Registers the tests, which send each operation `runs` random requests. */
export function testRandomRequests(runs: number): void {
  test("H20: whatever a node is asked, and whatever its state, its answer is documented", async () => {
    const api = await createApi();
    await checkOperations(api, (condition) => prepareFake(api.service, condition), runs);
  });

  test("H20: with Raft and gossip, each answer is documented", async () => {
    const check = async (api: Api | undefined): Promise<void> => {
      assert.ok(api !== undefined);
      await checkOperations(api, () => {}, runs);
    };
    await withGossip(["n1"], check, { agents: false });
  });

  test("H20: with gossip alone, each answer is documented", async () => {
    await withGossip(["n1"], async (api) => checkOperations(api as Api, () => {}, runs));
  });

  test("H20: with a secret, an administrator gets documented answers about rights", async (t) => {
    const secured = await serveSecured(t);
    const { headers } = await secured.user("boss", { rights: ["auth:manage"] });
    const api = apiOf(secured.server, secured.service, headers);
    assert.equal((await api.get("/api/auth/tokens")).status, 200);
    await checkOperations(
      api,
      () => {},
      runs,
      ({ path }) => path.startsWith("/api/auth/"),
    );
  });

  test("H20: a real node, alone in its cluster, answers as documented too", async () => {
    const node = await startNode({
      label: 1,
      rpcAddress: "127.0.0.1:1",
      apiAddress: "127.0.0.1:1",
      storage: "memory",
      gossip: { listenAddress: "127.0.0.1:0" },
    });
    try {
      const { gossip, metrics, service } = node;
      await service.initialize();
      await service.write({ kind: "put", key: Buffer.from("a"), value: Buffer.of(0xff) });
      const api = await createApi({ service, gossip, metrics });
      await checkOperations(
        api,
        () => {},
        runs / 2,
        ({ method, path }) => method === "GET" || !NEEDS_OTHERS.test(path),
      );
    } finally {
      await node.stop();
    }
  });
}

const TRIES_MAX = 500;

export async function assertSomeSucceed(): Promise<void> {
  const api = await createApi({ logLevel: { configured: "info", current: "info", set() {} } });
  for (const operation of endingOperations(await documentOf(api))) {
    const statuses: number[] = [];
    for await (const [condition, request] of triesOf(operation)) {
      prepareFake(api.service, condition);
      const { status } = await send(api, operation, request);
      statuses.push(status);
      if (isSuccess(operation, status)) break;
    }
    assert.ok(
      statuses.some((status) => isSuccess(operation, status)),
      `${operation.method} ${operation.path}: no request succeeded: ${[...new Set(statuses)]}`,
    );
  }
}

function isSuccess({ path, responses }: OpenApiOperation, status: number): boolean {
  // A WebSocket needs a handshake: events.test.ts tests that.
  const isUpgrade = "101" in responses && status === 426;
  // These need a secret, which this server lacks: their handlers are reached, and say so.
  const lacksSecret = /^\/api\/(ca$|secrets$|auth\/)/.test(path) && [404, 409].includes(status);
  // The same for a registry: services.test.ts holds their answers against the document.
  const lacksRegistry = /^\/api\/(services|registry)\b/.test(path) && status === 503;
  // And for what only a real member knows: the test with a real node reaches these.
  const lacksMember =
    ["/api/cluster/reports", "/api/locks", "/api/top", "/api/usage", "/api/throttles"].includes(
      path,
    ) && status === 503;
  // The only voter can't be demoted. e2e/cluster/zones.test.ts has several.
  const lacksVoters = path === "/api/demote" && status === 409;
  return status < 300 || isUpgrade || lacksSecret || lacksRegistry || lacksMember || lacksVoters;
}

/** Made ten at a time, since most operations need only a few. */
async function* triesOf(operation: OpenApiOperation): AsyncGenerator<[string, Request]> {
  const tries = fc.tuple(conditions, requestsOf(operation));
  for (let seed = 1; seed <= TRIES_MAX / 10; seed++)
    yield* await fc.sample(tries, { seed, numRuns: 10 });
}

async function checkOperations(
  api: Api,
  prepare: (condition: string) => void,
  numRuns: number,
  isAsked: (operation: OpenApiOperation) => boolean = () => true,
): Promise<void> {
  for (const operation of endingOperations(await documentOf(api)).filter(isAsked)) {
    await fc.assert(
      fc.property(conditions, requestsOf(operation), async (condition, request) => {
        prepare(condition);
        const reply = await send(api, operation, request);
        const { method } = operation;
        const name = `${method} ${request.url} ${request.body ?? ""} (${condition})`;
        assert.notEqual(reply.status, 500, `${name}: ${reply.text}`);
        assertDocumented(operation, reply, name);
        if (breaksSchema(operation, request)) assertRefused(reply, name);
      }),
      { numRuns },
    );
  }
}

/** All operations but those whose answers never end: watch.test.ts tests them. */
function endingOperations(document: OpenApiDocument): readonly OpenApiOperation[] {
  const isEndless = ({ responses }: OpenApiOperation): boolean =>
    Object.keys(responses["200"]?.content ?? {}).join() === "text/event-stream";
  return operationsOf(document).filter((operation) => !isEndless(operation));
}

function send(api: Api, { method }: OpenApiOperation, { body, url }: Request): Promise<Reply> {
  if (method === "POST") return api.post(url, body);
  const headers = { "content-type": "application/json" };
  return (method === "PUT" || method === "PATCH") && body !== undefined
    ? api.send(method, url, headers, body)
    : api.send(method, url);
}

function requestsOf(operation: OpenApiOperation): fc.Arbitrary<Request> {
  return fc
    .tuple(pathsOf(operation), queriesOf(operation), bodiesOf(operation))
    .map(([path, query, body]) => ({ url: query === "" ? path : `${path}?${query}`, body }));
}

function parametersOf({ parameters = [] }: OpenApiOperation, where: Parameter["in"]): Parameter[] {
  return parameters.filter((parameter) => parameter.in === where);
}

/** The document has the example of a parameter beside its schema. */
function withExample({ example, name, schema }: Parameter): readonly [string, Schema] {
  return [name, example === undefined ? schema : { ...schema, examples: [example] }];
}

function pathsOf(operation: OpenApiOperation): fc.Arbitrary<string> {
  const schemas = parametersOf(operation, "path").map(withExample);
  return valuesOf(Object.fromEntries(schemas)).map((values) =>
    operation.path.replace(/\{(\w+)\}/g, (_, name: string) =>
      encodeURIComponent(String(values[name])),
    ),
  );
}

/** Valid queries, and some with a parameter missing or one too many. */
function queriesOf(operation: OpenApiOperation): fc.Arbitrary<string> {
  const parameters = parametersOf(operation, "query");
  const schemas = parameters.map(withExample);
  const all = valuesOf(Object.fromEntries(schemas));
  const some = fc.subarray(parameters.map(({ name }) => name));
  const required = parameters.filter((parameter) => parameter.required).map(({ name }) => name);
  return fc.oneof(
    {
      weight: 6,
      arbitrary: fc
        .tuple(all, some)
        .map(([values, names]) => queryText(values, [...required, ...names])),
    },
    {
      weight: 1,
      arbitrary: fc.tuple(all, some).map(([values, names]) => queryText(values, names)),
    },
    {
      weight: 1,
      arbitrary: fc.constantFrom("surprise=1", "key=%FF", "timeout_ms=0", "key=a&key=b", "="),
    },
  );
}

function queryText(values: Readonly<Record<string, unknown>>, names: readonly string[]): string {
  return [...new Set(names)]
    .map((name) => `${name}=${encodeURIComponent(String(values[name]))}`)
    .join("&");
}

/** Leaves out lone surrogates, which cannot be percent-encoded. */
function valuesOf(
  schemas: Readonly<Record<string, Schema>>,
): fc.Arbitrary<Readonly<Record<string, unknown>>> {
  const values = Object.entries(schemas).map(([name, schema]) => [name, arbitraryOf(schema)]);
  return fc
    .record(Object.fromEntries(values) as Record<string, fc.Arbitrary<unknown>>)
    .filter((record) =>
      Object.values(record).every((value) => !/\p{Surrogate}/u.test(String(value))),
    );
}

function bodiesOf(operation: OpenApiOperation): fc.Arbitrary<string | undefined> {
  const schema = bodySchemaOf(operation);
  const none = fc.constant(undefined);
  if (schema === undefined) {
    return fc.oneof({ weight: 4, arbitrary: none }, fc.constantFrom("{}", "[]", "5", "{", ""));
  }
  const { example } = operation.requestBody?.content["application/json"] ?? {};
  const valid = arbitraryOf(example === undefined ? schema : { ...schema, examples: [example] });
  const json = (values: fc.Arbitrary<unknown>): fc.Arbitrary<string> =>
    values.map((value) => JSON.stringify(value) ?? "null");
  return fc.oneof(
    { weight: 6, arbitrary: json(valid) },
    { weight: 3, arbitrary: json(valid.chain(changed)) },
    { weight: 1, arbitrary: json(fc.jsonValue({ maxDepth: 2 })) },
    {
      weight: 1,
      arbitrary: fc.oneof(none, fc.constantFrom("", "{", "nul", "\u0000", '{"a":1e999}')),
    },
  );
}

/** The same value with one field removed, added or replaced. */
function changed(value: unknown): fc.Arbitrary<unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return fc.jsonValue();
  const names = Object.keys(value);
  const name = fc.constantFrom(...names, "surprise");
  return fc
    .tuple(name, fc.option(fc.jsonValue({ maxDepth: 1 }), { nil: undefined }))
    .map(([field, replacement]) => ({ ...value, [field]: replacement }));
}

function bodySchemaOf({ requestBody }: OpenApiOperation): Schema | undefined {
  return requestBody?.content["application/json"]?.schema;
}

function breaksSchema(operation: OpenApiOperation, { body }: Request): boolean {
  const schema = bodySchemaOf(operation);
  if (schema === undefined || body === undefined || body === "") return false;
  try {
    return !isAllowed(schema, JSON.parse(body));
  } catch {
    return true;
  }
}

/** `raft-key-value` answers some refusals with HTTP 200 and `Err`. */
function assertRefused(reply: Reply, name: string): void {
  const isRefused = reply.status >= 400 || "Err" in reply.json();
  assert.ok(isRefused, `${name}: taken although the document forbids it: ${reply.text}`);
}
