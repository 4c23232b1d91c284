/** Random requests for every route of the three APIs. A field gets its values by its name. */
import { readFileSync } from "node:fs";
import { createSeededRng, nextInteger } from "@caucus/base";
import { allMethods } from "@caucus/etcd";

export interface Request {
  /** The method and the path, as the table of its API has them. */
  readonly route: string;
  readonly method: string;
  readonly path: string;
  readonly body: unknown;
}

interface Schema {
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

interface Operation {
  readonly parameters?: readonly {
    name: string;
    in: string;
    required?: boolean;
    schema?: Schema;
  }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { schema?: Schema }>> };
}

export type OpenApiPaths = Readonly<Record<string, Readonly<Record<string, Operation>>>>;
type Message = ReturnType<typeof allMethods>[number]["about"]["input"];

/** Written from the routes that a node declares; a test keeps it current. */
const REFERENCE = new URL("../../../docs/reference/routes.md", import.meta.url);
const KEYS = ["app/", "app/a", "app/a", "app/new", "app/hid", "app/hid/1", "hid", "hid/1", "a"];
const SERVICES = ["api", "web", "lone", "hid", "HID"];
const NODES = ["open", "hid", "node-1", "agent"];
const VERBS = [
  "get",
  "get-tree",
  "get-tree",
  "get-or-empty",
  "set",
  "cas",
  "check-index",
  "check-not-exists",
  "delete-cas",
];
const BY_NAME: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^(key|prefix|from|to|after)$|(kv|read|locks|elections)\/$/, KEYS],
  [/^(node|near)$|(nodes?|node-services|leave)\/$/, NODES],
  [/check\/\w+\/$/, SERVICES.map((name) => `service:${name}`)],
  [/(session|acl)\/[\w-]+\/$/, ["00000000-0000-4000-8000-000000000001"]],
  [/state\/$/, ["any", "passing", "critical"]],
  [/^filter$/, ['Address == "192.0.2.66"', 'Node == "hid"']],
  [/^node-meta$/, ["of:hid", "of:open"]],
  [/^sep.rator$/, ["/"]],
  [/^(recurse|keys|raw|passing|enable|wan|prune|leader)$/, ["true"]],
  [/^(limit|cas|flags|lease|token)$|(leases|sessions)\/$/, ["1", "2"]],
];
/** These name a moment, which differs between the stores, or make a request wait. */
const LEFT_OUT = /revision|index|before|hash|wait|timeout|stale|session|sequence|unanswered/;

export class RandomRequests {
  readonly #rng: ReturnType<typeof createSeededRng>;

  constructor(seed: number) {
    this.#rng = createSeededRng(seed);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[nextInteger(this.#rng, items.length)] as Item;
  }

  /** One request for each route. `ours` is from `/spec`, which has the dialects too. */
  round(ours: OpenApiPaths): Request[] {
    return [...this.#ours(ours), ...this.#ofConsul(), ...this.#ofEtcd()];
  }

  #ours(paths: OpenApiPaths): Request[] {
    return Object.entries(paths).flatMap(([path, operations]) =>
      Object.entries(operations).map(([method, { parameters = [], requestBody }]) => {
        const query = parameters
          .filter((each) => each.in === "query" && (each.required || this.#takes(each.name)))
          .map(({ name, schema = {} }) => [name, String(this.#value(name, schema))] as const);
        const body =
          requestBody && this.#value("", requestBody.content["application/json"]?.schema ?? {});
        return this.#request(method.toUpperCase(), path, query, body);
      }),
    );
  }

  #ofConsul(): Request[] {
    const rows = readFileSync(REFERENCE, "utf8").matchAll(
      /^\| `(\w+) (\/v1\/\S+)` \|.*?\|(.*)\|/gm,
    );
    return [...rows].flatMap(([, method = "", path = "", parameters = ""]) =>
      // These routes do several things each.
      Array.from({ length: /txn|kv|catalog.*register/.test(path) ? 5 : 1 }, () => {
        const names = (parameters.match(/[\w-]+/g) ?? []).filter(
          (name) => name === "enable" || this.#takes(name),
        );
        const query = names.map((name) => [name, this.#text(name)] as const);
        return this.#request(method, path, query, this.#consulBody(path));
      }),
    );
  }

  #consulBody(path: string): unknown {
    const [Node, name, id] = [this.pick(NODES), this.pick(SERVICES), this.pick(SERVICES)];
    const operation = () => ({ KV: { Verb: this.pick(VERBS), Key: this.pick(KEYS) } });
    const parts = [
      {},
      { Service: { Service: name } },
      { Check: { CheckID: "more", ServiceID: id } },
    ];
    return {
      "/v1/txn": Array.from({ length: this.pick([1, 1, 2]) }, operation),
      "/v1/session/create": { Node, Checks: [] },
      "/v1/catalog/register": {
        Node,
        Address: "192.0.2.66",
        SkipNodeUpdate: this.pick([true, false]),
        ...this.pick(parts),
      },
      "/v1/catalog/deregister": {
        Node,
        ...this.pick([{}, { ServiceID: id }, { CheckID: `service:${id}` }]),
      },
      "/v1/agent/service/register": { Name: name, ID: id },
      "/v1/agent/check/register": { Name: "more", ServiceID: id, TTL: "1h" },
      "/v1/agent/check/update/*": { Status: "passing" },
    }[path];
  }

  #ofEtcd(): Request[] {
    // Only the declarations of the methods are read, so anything can stand for the member.
    const anything: object = new Proxy(() => anything, { get: () => anything });
    return allMethods(anything as never).flatMap(({ about, kind, paths }) =>
      paths.map((path) => {
        // Unless they are refused, these calls wait for other clients.
        const body =
          kind === "wait" || about.name === "Observe"
            ? { name: btoa("hid") }
            : this.#message(about.input);
        return this.#request("POST", `/v3/${path}`, [], body);
      }),
    );
  }

  #message({ fields }: Message, depth = 0): object {
    const chosen = new Set<unknown>([undefined]);
    const pairs = fields.flatMap(({ fieldKind, message, name, oneof }): [string, unknown][] => {
      if (oneof !== undefined && chosen.has(oneof)) return [];
      if (message !== undefined && depth < 2 && (depth === 0 || this.pick([true, false]))) {
        chosen.add(oneof);
        const inner = this.#message(message, depth + 1);
        return [[name, fieldKind === "list" ? [inner] : inner]];
      }
      if (name === "key" || name === "name") return [[name, btoa(this.pick(KEYS))]];
      if (!this.#takes(name)) return [];
      if (name === "range_end") return [[name, btoa(this.pick(["app/b", "app0", "\0"]))]];
      return /_only|prev_kv/.test(name) ? [[name, true]] : [];
    });
    return Object.fromEntries(pairs);
  }

  #request(
    method: string,
    template: string,
    query: readonly (readonly [string, string])[],
    body: unknown,
  ): Request {
    const path = template.replace(/\{.*?\}|\*/g, (_, at) =>
      encodeURIComponent(this.#text(template.slice(0, at))),
    );
    const search = new URLSearchParams(Object.fromEntries(query));
    return { route: `${method} ${template}`, method, path: `${path}?${search}`, body };
  }

  #value(name: string, schema: Schema): unknown {
    const { anyOf = schema.oneOf, items, properties, required = [], type } = schema;
    if (schema.const !== undefined) return schema.const;
    if (schema.enum !== undefined) return this.pick(schema.enum);
    if (anyOf !== undefined) return this.#value(name, this.pick(anyOf));
    if (type === "array") return [this.#value(name, items ?? {})];
    if (type === "boolean") return true;
    if (type === "integer") return name.endsWith("_ms") ? 3_600_000 : 1;
    if (type !== "object") return this.#text(name);
    const given = Object.entries(properties ?? {}).filter(
      ([field]) => field === "key" || required.includes(field) || this.#takes(field),
    );
    return Object.fromEntries(given.map(([field, inner]) => [field, this.#value(field, inner)]));
  }

  /** `name` is that of a field, or the path before a parameter. */
  #text(name: string): string {
    return this.pick(BY_NAME.find(([pattern]) => pattern.test(name))?.[1] ?? SERVICES);
  }

  #takes(name: string): boolean {
    return !LEFT_OUT.test(name) && nextInteger(this.#rng, 4) === 0;
  }
}
