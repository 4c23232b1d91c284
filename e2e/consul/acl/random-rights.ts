/**
 * Random policies, roles, tokens and calls, and what each call was allowed to see or do, as lines of text.
 * A call begins with its client: `root`, `none`, or the number of a token. `$s3` is the third session.
 */
import type { Agent } from "node:http";
import { createSeededRng, nextInteger } from "@caucus/base";
import type { Endpoint } from "@caucus/cli/testing";
import { ConsulApi } from "../consul-api.ts";
import { firstDifference } from "../random-calls.ts";

export const RECORDED: URL = new URL("./recorded-rights.txt", import.meta.url);
/** The name of the node that is asked, in both systems. */
export const OWN_NODE = "node-1";

const ROUND_CALLS = 60;
const KEYS = ["a", "ab", "a/", "a/b", "a/b/c", "a/c", "b", "b/a"];
const NODES = ["n1", "n12", "M2"];
const SERVICES = ["w", "web", "Db"];
const LOCAL = ["w-local", "x-local"];
const NAMES = {
  key: KEYS,
  service: [...SERVICES, ...LOCAL, "we"],
  node: [...NODES, "n", OWN_NODE],
  session: [...NODES, "n"],
  agent: [OWN_NODE, "n", "other"],
};

export function secretOf(token: string | number): string {
  return `5ec2e700-0000-4000-8000-${String(token).padStart(12, "0")}`;
}

class Calls {
  readonly #rng: ReturnType<typeof createSeededRng>;
  #tokens = 0;
  #policies = 0;
  #sessions = 0;

  constructor(seed: number) {
    this.#rng = createSeededRng(seed);
  }

  /** An agent learns of changed rights a moment later, so each round has new tokens. */
  round(): string[] {
    const anonymous = "acl/token/00000000-0000-0000-0000-000000000002";
    const setup = [
      ...(this.#tokens > 0 ? [] : this.#token(anonymous, "")),
      ...[1, 2, 3].flatMap(() => this.#token("acl/token", secretOf(this.#tokens++))),
      put(
        "txn",
        KEYS.map((Key) => ({ KV: { Verb: "set", Key } })),
      ),
      ...NODES.map((Node) =>
        put("catalog/register", {
          ...place(Node),
          ...this.#instance(),
          Checks: [{ CheckID: "ofNode", Status: "passing" }],
        }),
      ),
      ...LOCAL.map((name) => this.#local(name)),
      put("agent/check/register", { Name: "ofNode", TTL: "1h" }),
      this.#session(),
    ];
    const client = () =>
      this.#pick(["none", ...[1, 1, 2, 2, 3, 3].map((back) => this.#tokens - back)]);
    return [
      ...setup.map((call) => `root ${call}`),
      ...Array.from({ length: ROUND_CALLS }, () => `${client()} ${this.#call()}`),
    ];
  }

  /** No two tokens share a policy: when Consul 1.7 merges rules for services, it alters them for all tokens. */
  #token(path: string, SecretID: string): string[] {
    const policies = () =>
      Array.from({ length: this.#pick([0, 1, 1, 2]) }, () => ({ Name: `p${this.#policies++}` }));
    const identities = () => this.#pick([[], [], [], [{ ServiceName: this.#pick(["w", "web"]) }]]);
    const role = {
      Name: `r${this.#policies++}`,
      Policies: policies(),
      ServiceIdentities: identities(),
    };
    const token = {
      SecretID,
      Policies: policies(),
      Roles: [{ Name: role.Name }],
      ServiceIdentities: identities(),
    };
    return [
      ...[...role.Policies, ...token.Policies].map(({ Name }) =>
        put("acl/policy", { Name, Rules: this.#rules() }),
      ),
      put("acl/role", role),
      put(path, token),
    ];
  }

  #rules(): string {
    const rules = Array.from({ length: this.#pick([2, 5, 9]) }, () => {
      const resource = this.#pick([
        "key",
        "key",
        "key",
        "service",
        "service",
        "node",
        "node",
        "session",
        "agent",
      ] as const);
      const [suffix, name] = this.#pick([
        ["_prefix", ""],
        ["_prefix", this.#pick(NAMES[resource])],
        ["", this.#pick(NAMES[resource])],
      ]);
      const policy = this.#pick([
        "read",
        "write",
        "write",
        resource === "key" ? "list" : "read",
        "deny",
      ]);
      return [`${resource}${suffix}`, name, policy] as const;
    });
    const whole = this.#pick([
      [],
      [],
      [[this.#pick(["operator", "acl"]), this.#pick(["read", "deny"])]],
    ]);
    if (this.#pick([true, true, false]))
      return [
        ...whole.map(([word, policy]) => `${word} = "${policy}"`),
        ...rules.map(([word, name, policy]) => `${word} "${name}" { policy = "${policy}" }`),
      ].join("\n");
    const json = Object.fromEntries(whole);
    for (const [word, name, policy] of rules)
      json[word] = { ...json[word], [name as string]: { policy } };
    return JSON.stringify(json);
  }

  #call(): string {
    const [key, node, service, local] = [KEYS, NODES, SERVICES, LOCAL].map((names) =>
      this.#pick(names),
    ) as string[];
    const session = `$s${this.#sessions - this.#pick([1, 1, 2])}`;
    const step = () => ({
      KV: {
        Key: this.#pick(KEYS),
        Verb: this.#pick([
          "get",
          "get-tree",
          "set",
          "delete",
          "delete-tree",
          "check-not-exists",
          "check-session",
          "cas",
        ]),
      },
    });
    const makers = [
      () => `GET kv/${key}`,
      () =>
        `GET kv/${this.#pick(["", key])}?${this.#pick(["recurse", "keys", "keys&separator=/"])}`,
      () =>
        `PUT kv/${key}${this.#pick(["", "?cas=0", `?acquire=${session}`, `?release=${session}`])} x`,
      () => `DELETE kv/${key}${this.#pick(["", "?recurse"])}`,
      () => {
        const steps = Array.from({ length: this.#pick([1, 2]) }, step);
        // Consul's writes can depend on whether a denied key exists, after which the stores would differ.
        const gets = steps.filter(({ KV }) => KV.Verb === "get");
        return put("txn", gets.length > 0 ? gets.slice(0, 1) : steps);
      },
      () =>
        this.#pick([
          `PUT session/renew/${session}`,
          `GET session/info/${session}`,
          "GET session/list",
          `PUT session/destroy/${session}`,
        ]),
      () => this.#session(),
      () => `GET ${this.#pick(["health/service", "health/checks", "catalog/service"])}/${service}`,
      () =>
        `GET ${this.#pick(["catalog/services", "catalog/nodes", "health/state/any", `health/node/${node}`, `catalog/node/${node}`])}`,
      () =>
        put("catalog/register", {
          ...place(`${node}`),
          SkipNodeUpdate: this.#pick([true, false]),
          ...this.#pick([{}, { Address: "192.0.2.9" }]),
          ...this.#pick([{}, this.#instance(), { Check: { CheckID: "more", Status: "passing" } }]),
        }),
      () =>
        put("catalog/deregister", {
          Node: node,
          ...this.#pick([{ ServiceID: service }, { ServiceID: service }, { CheckID: "more" }, {}]),
        }),
      () =>
        this.#pick([
          this.#local(`${local}`),
          `PUT agent/service/maintenance/${local}?enable=false`,
          "PUT agent/maintenance?enable=false",
          `PUT agent/check/pass/service:${local}`,
          "PUT agent/check/pass/ofNode",
        ]),
      () =>
        `GET ${this.#pick(["agent/services", "agent/checks", `agent/service/${local}`, `agent/health/service/id/${local}`, "agent/self", "agent/members"])}`,
      () =>
        `GET ${this.#pick(["status/peers", "status/leader", "catalog/datacenters", "operator/raft/configuration", "acl/policies", "acl/token/self"])}`,
    ];
    return this.#pick(makers)();
  }

  #instance(): object {
    const Service = this.#pick(SERVICES);
    return {
      Service: { Service },
      Check: { CheckID: `of${Service}`, ServiceID: Service, Status: "passing" },
    };
  }

  #local(Name: string): string {
    return put("agent/service/register", { Name, Check: { TTL: "1h", Status: "passing" } });
  }

  #session(): string {
    this.#sessions++;
    return put("session/create", {
      Node: this.#pick(NODES),
      Checks: [],
      NodeChecks: [],
      LockDelay: "0s",
    });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[nextInteger(this.#rng, items.length)] as Item;
  }
}

function put(path: string, body: object): string {
  return `PUT ${path} ${JSON.stringify(body)}`;
}

function place(Node: string): object {
  return { Node, Address: "192.0.2.1" };
}

export function randomCalls(seed: number, rounds: number): string[] {
  const calls = new Calls(seed);
  return Array.from({ length: rounds }, () => calls.round()).flat();
}

/**
 * H105: where Consul's answer tells whether something denied exists, Caucus gives one answer for both
 * cases. Each row has a line of Consul, and what Caucus may answer instead.
 */
const DISCREET: readonly (readonly [RegExp, RegExp])[] = [
  [/ PUT txn \[[^\]]*"get"\}\}\] \| 409 0:failed$/, /^200$/],
  [/ PUT session\/(renew\S* \| 404|destroy\S* \| (200 true|nothing removed))$/, /^403$/],
  [/ agent\/(service\/|check\/|health\/)\S* \| 403$/, /^(404|nothing removed)$/],
  [/ PUT catalog\/register \{[^{]*\} \| 200 true$/, /^403$/],
];

/** Like `firstDifference`, but passes over the answers with which Caucus tells a token less on purpose. */
export function firstUnmeantDifference(ours: readonly string[], theirs: readonly string[]): string {
  const isMeant = (line: string, original: string): boolean => {
    const outcome = line.slice(line.lastIndexOf(" | ") + 3);
    // Consul 1.7 shows the services and checks of denied nodes in these two answers.
    if (/ GET (catalog\/services|agent\/health\S*) \| 200/.test(line))
      return outcome.split(" ").every((word) => original.split(" ").includes(word));
    return DISCREET.some(([told, instead]) => told.test(original) && instead.test(outcome));
  };
  return firstDifference(
    ours.map((line, at) =>
      !line.startsWith("root ") && isMeant(line, `${theirs[at]}`) ? `${theirs[at]}` : line,
    ),
    theirs,
  );
}

/** `after` is told of each call with its outcome. */
export async function play(
  node: Endpoint,
  root: string,
  calls: readonly string[],
  after?: (client: string, call: string, outcome: string) => Promise<void>,
  agent?: Agent,
): Promise<string[]> {
  const sessions: string[] = [];
  const lines: string[] = [];
  for (const line of calls) {
    const [, client = "", call = "", body] = /^(\S+) (\S+ \S+)(?: (.*))?$/.exec(line) ?? [];
    const token = client === "root" ? root : client === "none" ? "" : secretOf(client);
    const path = call.replace(/\$s(-?\d+)/, (_, at) => sessions[at] ?? secretOf(999_999));
    const { status, text } = await new ConsulApi(node, { "x-consul-token": token }, agent).ask(
      path,
      body ?? "",
    );
    if (call === "PUT session/create")
      sessions.push(status === 200 ? JSON.parse(text).ID : secretOf(999_999));
    const outcome = outcomeOf(call, status, text, sessions);
    lines.push(`${line} | ${outcome}`);
    await after?.(client, call, outcome);
  }
  return lines;
}

/** The names in an answer, without the nodes and services of the systems themselves. */
function outcomeOf(
  call: string,
  status: number,
  text: string,
  sessions: readonly string[],
): string {
  // Consul 1.7 says with 500 that something does not exist, or that the client may not learn that.
  if (
    /Unknown session|Unknown service|Unknown check/.test(text) ||
    (call === "PUT catalog/deregister" && status === 403)
  )
    return "nothing removed";
  if (status === 409)
    return `409 ${JSON.parse(text).Errors.map(({ OpIndex, What }: Record<string, string>) => `${OpIndex}:${/Permission denied/.test(`${What}`) ? "denied" : "failed"}`)}`;
  if (status !== 200) return status === 403 || status === 404 ? `${status}` : "failed";
  if (/ (acl|status|operator)\/|agent\/self/.test(call) || text === "") return "200";
  const isOfAgent = call.includes(" agent/");
  const names: string[] = [];
  const parsed = JSON.parse(text);
  JSON.stringify(parsed, (field, value) => {
    const owner = value?.Node?.Node ?? value?.Node;
    if (!isOfAgent && typeof owner === "string" && !NODES.includes(owner)) return undefined;
    if (typeof value === "string" && /^(\d+|Key|Node|ID|CheckID|ServiceID|Name)$/.test(field))
      names.push(sessions.includes(value) ? `$s${sessions.indexOf(value)}` : value);
    return value;
  });
  if (call === "GET catalog/services")
    names.push(...Object.keys(parsed).filter((name) => SERVICES.includes(name)));
  const known = [...KEYS, ...NODES, ...SERVICES, ...LOCAL, OWN_NODE];
  const shown = names.filter(
    (name) => known.includes(name) || /^(\$s|of|more|service:|a\/)/.test(name),
  );
  return `200 ${typeof parsed === "boolean" ? parsed : [...new Set(shown)].sort().join(" ")}`.trim();
}
