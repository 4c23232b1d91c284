/** What holds for every call of the client, against a node that is made up from the schemas of the API. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import {
  claimSchema,
  clusterEventSchema,
  serviceMessageSchema,
  watchMessageSchema,
} from "@caucus/api";
import { withClient } from "@caucus/cli/testing";
import {
  type Client,
  createClient,
  nodeTransport,
  parseClusterEvent,
  type Transport,
} from "@caucus/client";
import { EVERY_CALL } from "./every-call.ts";

interface Schema {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
}

type Responses = Record<string, { readonly content?: Record<string, { readonly schema: Schema }> }>;
type Paths = Record<string, Record<string, { readonly responses: Responses }>>;

const NEW = "from-the-future";

/** Has every field of the schema and one more, and in each enum a value that no release knows. */
function futureOf(schema: Schema): unknown {
  const { additionalProperties: others, items, properties, type } = schema;
  if (schema.enum !== undefined) return NEW;
  if (items !== undefined) return [futureOf(items)];
  if (typeof others === "object") return { a: futureOf(others) };
  if (properties === undefined)
    return { string: "7", integer: 60_000, number: 0.5, boolean: false }[[type].flat()[0] ?? ""];
  const fields = Object.entries(properties).map(([name, field]) => [name, futureOf(field)]);
  return { ...Object.fromEntries(fields), [NEW]: { deep: [1] } };
}

let document: Promise<Paths> | undefined;

async function readPaths(): Promise<Paths> {
  let paths: Paths = {};
  await withClient(async (_, endpoint) => {
    ({ paths } = (await (await fetch(`${endpoint}/spec`)).json()) as { paths: Paths });
  });
  return paths;
}

async function futureClient(): Promise<Client> {
  document ??= readPaths();
  const paths = await document;
  const transport: Transport = {
    async send({ isDownload, method, url }) {
      const { pathname } = new URL(url);
      const header = (): undefined => undefined;
      if (pathname === "/api/registry/watch") {
        const service = JSON.stringify({
          ...(futureOf(serviceMessageSchema) as object),
          more: false,
        });
        const bytes = new Blob([`event: ${NEW}\ndata: {}\n\ndata: ${service}\n\n`]).stream();
        return { status: 200, header, text: "", bytes };
      }
      if (isDownload) return { status: 200, header, text: "", bytes: new Blob(["b"]).stream() };
      const matches = (path: string): boolean =>
        new RegExp(`^${path.replace(/\{.*?\}/g, "[^/]+")}$`).test(pathname);
      const route = paths[pathname] ?? paths[Object.keys(paths).find(matches) ?? ""];
      const answer = route?.[method.toLowerCase()]?.responses["200"]?.content?.["application/json"];
      assert.ok(answer, `no schema of ${method} ${pathname}`);
      return { status: 200, header, text: JSON.stringify(futureOf(answer.schema)) };
    },
    async *subscribe(_, subscription, signal) {
      yield { kind: NEW };
      if (subscription.kind === "acquire")
        yield { ...(futureOf(claimSchema) as object), kind: "acquired" };
      // The watch of a lock's holder stays quiet.
      else if (subscription.key === undefined)
        yield { ...(futureOf(watchMessageSchema) as object), kind: "events" };
      if (!signal.aborted) await once(signal, "abort");
    },
  };
  return createClient({ endpoints: ["http://node"], transport });
}

test("the list of calls is complete", async () => {
  const paths = Object.entries(await futureClient()).flatMap(([name, member]) =>
    typeof member === "function" ? name : Object.keys(member).map((call) => `${name}.${call}`),
  );
  assert.deepEqual(
    paths.filter((path) => !(path in EVERY_CALL)),
    [],
  );
});

test("every call takes fields, values of enums and kinds of messages that it does not know", async () => {
  const client = await futureClient();
  for (const [name, call] of Object.entries(EVERY_CALL))
    await assert.doesNotReject(call(client, {} as never), name);
  assert.equal((await client.cluster()).node.storage, NEW);
  assert.equal(parseClusterEvent(JSON.stringify(futureOf(clusterEventSchema))).kind, NEW);
  for (const keys of [client.bytes(), client.json()])
    await assert.rejects(keys.get("k"), { code: "invalid_value", message: /newer client/ });
});

/** Options of some calls, with the calls that honour them. */
const HONOURED: Readonly<Record<string, RegExp>> = {
  lock: /^(write|delete|transaction|bytes|json|session\.write)$/,
  session: /^(write|delete|transaction|bytes|json)$/,
  lease: /^(write|transaction\.put|bytes|json|session\.write)$/,
  ttlMs: /^(lock|elect|lease|register|auth\.createToken\.wanted)$/,
  revision: /^(get|readLocal|list|lease|setRetention\.change)$/,
  previous: /^(watch|transaction\.\w+)$/,
  consistency: /^(list|backup|discover|services\.(list|show|nodes|instancesOn|history))$/,
  limit: /^(list|listLocks|top|usage|leases\.(show|list)|services\.history)$/,
  waitMs: /^(lock|elect)$/,
  check: /^services\.heartbeat$/,
  force: /^(promote|demote|removeMember)$/,
  from: /^(watch|changes)$/,
};

test("every call refuses an option that it does not know, unless that is undefined", async () => {
  const client = await futureClient();
  for (const [name, call] of Object.entries(EVERY_CALL)) {
    await call(client, { ttl: undefined } as never);
    const others = Object.keys(HONOURED).filter((option) => !HONOURED[option]?.test(name));
    for (const option of ["colour", "tag", "ttl", "ifRevision", ...others]) {
      const refusal = {
        code: "invalid_argument",
        message: new RegExp(`honour the option "${option}"`),
      };
      await assert.rejects(call(client, { [option]: 1 } as never), refusal, `${name} ${option}`);
    }
  }
  await assert.rejects(client.lease({ id: "7", ttlMs: 1_000 }), /keeps its 60000 ms/);
  assert.throws(() => client.watch({ key: "k", revision: 1 } as never), /"revision"/);
  await assert.rejects(client.get("k", AbortSignal.abort() as never), /an object with fields/);
  assert.throws(() => nodeTransport({ caFile: "ca.pem" } as never), /option "caFile"/);
});

test("a refused option leaves the key as it was, and an answer can be handed back", () =>
  withClient(async (client) => {
    for (const options of [{ ttlMs: 1_000 }, { ifRevision: 1 }, 1_000])
      await assert.rejects(client.write("k", "v", options as never), { outcome: "not_applied" });
    assert.equal(await client.get("k"), undefined);
    await client.setRetention({ ...(await client.retention()), revisionsMax: 5_000 });
    const { id } = await client.leases.grant(60_000);
    await (await client.lease(await client.leases.show(id))).revoke();
  }));

test("json() refuses a number that it would change, also in a list or a watch", () =>
  withClient(async (client) => {
    const refused = { code: "invalid_value", message: /"k".*the number .*would be rounded/ };
    for (const number of ["9007199254740993", "-9007199254740993", `${2n ** 63n}`, "1e400"]) {
      const { revision } = await client.write("k", `{"a": ["\\"", {"id": ${number}}]}`);
      await assert.rejects(client.json().get("k"), refused, number);
      await assert.rejects(client.json().list("k"), refused);
      const watch = client.json().watch("k", { from: revision });
      await assert.rejects(watch[Symbol.asyncIterator]().next(), refused);
    }
    for (const value of [2 ** 53, 2 ** 63, 1e20, 1e300, 0.1 + 0.2, '" 9007199254740993']) {
      await client.json().write("k", value);
      assert.equal((await client.json().get("k"))?.value, value);
    }
  }));

test("json() takes a number that it would change if the schema drops it unread", () =>
  withClient(async (client) => {
    type Stored = { port: number; run: { started: number } };
    const keysWith = <Out>(pick: (stored: Stored) => Out) =>
      client.json({ "~standard": { validate: (json) => ({ value: pick(json as Stored) }) } });
    const { revision } = await client.write(
      "k",
      '{"port":81,"run":{"started":1767225600123456789}}',
    );
    const ports = keysWith(({ port }) => ({ port }));
    assert.deepEqual((await ports.get("k"))?.value, { port: 81 });
    assert.deepEqual((await ports.list("k")).entries[0]?.value, { port: 81 });
    for await (const change of ports.watch("k", { from: revision })) {
      assert.match(JSON.stringify(change), /"value":\{"port":81\}/);
      break;
    }
    const picks: ((stored: Stored) => unknown)[] = [
      (stored) => stored,
      ({ run }) => new Map([["run", [run]]]),
      ({ run }) => `${run.started}`,
      ({ run }) => void Promise.try(() => run.started).catch(() => {}),
    ];
    for (const pick of picks)
      await assert.rejects(keysWith(pick).get("k"), {
        code: "invalid_value",
        message: /"k".*the number 1767225600123456789, which would be rounded/,
      });
  }));
