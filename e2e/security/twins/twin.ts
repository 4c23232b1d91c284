/** A secured member with an agent. No caller may read a key, service or node with `hid` in its name. */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { Agent as TlsAgent } from "node:https";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { startSecured } from "../../consul/acl/secured-cluster.ts";
import type { ConsulApi } from "../../consul/consul-api.ts";
import type { OpenApiPaths, Request } from "./random-requests.ts";

export const CALLERS = ["stranger", "anonymous", "consul", "ours"] as const;
export type Caller = (typeof CALLERS)[number];

export interface Twin {
  readonly paths: OpenApiPaths;
  /** From now on, a caller without a credential is `anonymous`, and no longer `stranger`. */
  allowAnonymous(): Promise<void>;
  /** The status, the headers and the body; of a stream, its first message. */
  ask(caller: Caller, at: "member" | "agent", request: Request): Promise<string>;
}

const RULES = `
  key_prefix "app/" { policy = "write" }
  key_prefix "app/hid" { policy = "deny" }
  service_prefix "" { policy = "read" }
  service "hid" { policy = "deny" }
  node_prefix "" { policy = "read" }
  node "hid" { policy = "deny" }
  session "open" { policy = "read" }`;
const OF_TOKEN = `${RULES} service "api" { policy = "write" } operator = "read"`;

export async function startTwin(t: TestContext, hasHidden: boolean): Promise<Twin> {
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  const secured = await startSecured(["--etcd-addr", etcd, "--storage", "memory"]);
  t.after(() => secured[Symbol.asyncDispose]());
  const { as, cluster, root } = secured;
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("agent")];
  await as(root, agent).settled();
  const tokens: Partial<Record<Caller, string>> = {
    consul: (await secured.tokenWith("token", OF_TOKEN)).secret,
    ours: await cluster.token("ours", "read,write,delete,lock=app/a*", "register,discover=api"),
  };
  await fill(as(root), as(root, agent), hasHidden);
  if (hasHidden) await cluster.caucus("auth", "quota", "set", "hid/", "--keys-max", "99");
  const pools = [
    new Agent({ keepAlive: true }),
    new TlsAgent({ keepAlive: true, ca: member.tls?.ca }),
  ];
  t.after(() => pools.map((pool) => pool.destroy()));
  return {
    paths: (await as().ok<{ paths: OpenApiPaths }>("/spec")).paths,
    async allowAnonymous() {
      const Policies = [{ ID: (await secured.tokenWith("anonymous", RULES)).policy }];
      await as(root).ok("PUT acl/token/00000000-0000-0000-0000-000000000002", { Policies });
      await eventually("the agent knows", async () => (await as("", agent).ids("web")).length > 0);
    },
    async ask(caller, at, { body, method, path }) {
      const secure = path.startsWith("/v3/") ? etcd : at === "member" && member.apiAddress;
      const url = secure ? `https://${secure}${path}` : `http://${agent.apiAddress}${path}`;
      const sent = request(url, { method, agent: pools[secure ? 1 : 0] });
      sent.setTimeout(15_000, () => sent.destroy(new Error(`${method} ${path} got no answer`)));
      if (tokens[caller]) sent.setHeader("authorization", `Bearer ${tokens[caller]}`);
      if (body !== undefined) sent.setHeader("content-type", "application/json");
      const [answer] = (await once(sent.end(JSON.stringify(body)), "response")) as [
        IncomingMessage,
      ];
      const text = await textOf(answer, path.includes("watch"));
      // Otherwise the next request could meet one copy of the registry before the change, and one after it.
      if (method !== "GET" && answer.statusCode === 200 && /agent|catalog|services/.test(path))
        for (const node of [member, agent]) await as(root, node).ok("catalog/nodes?consistent");
      return `${answer.statusCode} ${JSON.stringify(answer.headers)} ${text}`;
    },
  };
}

async function textOf(answer: IncomingMessage, isStream: boolean): Promise<string> {
  let text = "";
  for await (const piece of answer) {
    text += piece;
    const [first] = (isStream && /^.*?\}\n/s.exec(text)) || [];
    if (first !== undefined) return first;
  }
  return text;
}

async function fill(member: ConsulApi, agent: ConsulApi, hasHidden: boolean): Promise<void> {
  const isStored = (name: string): boolean => hasHidden || !name.includes("hid");
  for (const key of ["app/a", "app/z", "app/hid", "hid", "hid/1"].filter(isStored))
    await member.ok(`PUT kv/${key}`, key);
  const instances = ["open api", "open web", "open hid", "hid web", "hid lone", "hid hid"];
  for (const [Node, Service] of instances.filter(isStored).map((pair) => pair.split(" "))) {
    await member.ok("PUT catalog/register", {
      Node,
      Address: Node === "hid" ? "192.0.2.66" : "192.0.2.1",
      NodeMeta: { of: Node },
      Service: { Service, Tags: [Node] },
      Check: { CheckID: `service:${Service}`, ServiceID: Service },
    });
  }
  await member.ok("PUT session/create", { Node: "open", Checks: [] });
  for (const Name of ["api", "web", "hid"].filter(isStored))
    for (const node of [member, agent]) await node.register({ Name, Check: { TTL: "1h" } });
  if (!hasHidden) return;
  // These exceed the limit of a transaction's result, and a page of sessions.
  for (const last of "1234") await member.ok(`PUT kv/app/hid/${last}`, "x".repeat(1_200_000));
  for (let count = 0; count < 210; count++)
    await agent.ok("PUT session/create", { Node: "hid", Checks: [] });
}
