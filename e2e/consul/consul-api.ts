/** Calls Consul's routes of a real node, as `curl` does. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type Agent, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { request as requestByTls } from "node:https";
import { text } from "node:stream/consumers";
import { eventually } from "@caucus/base/testing";
import type { Endpoint } from "@caucus/cli/testing";

export interface ConsulAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly index: number;
}

export type CheckBody = Readonly<
  Record<"CheckID" | "Status" | "Output" | "Notes" | "Node", string>
>;

export interface HealthEntry {
  readonly Node: Readonly<Record<string, unknown>>;
  readonly Service: { readonly ID: string; readonly [field: string]: unknown };
  readonly Checks: readonly CheckBody[];
}

export class ConsulApi {
  readonly #node: Endpoint;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #agent: Agent | false;

  constructor(
    node: Endpoint,
    headers: Readonly<Record<string, string>> = {},
    agent: Agent | false = false,
  ) {
    this.#agent = agent;
    this.#node = node;
    this.#headers = headers;
  }

  /** `line` is a path below `/v1/` or from the root, after its method unless that is GET. */
  async ask(line: string, body?: unknown): Promise<ConsulAnswer> {
    const [, method = "GET", path = ""] = /^(?:([A-Z]+) )?(.*)$/.exec(line) ?? [];
    const { apiAddress, tls } = this.#node;
    const place = `${apiAddress}${path.startsWith("/") ? "" : "/v1/"}${path}`;
    const options = { method, headers: this.#headers, agent: this.#agent };
    const sent =
      tls === undefined
        ? request(`http://${place}`, options)
        : requestByTls(`https://${place}`, { ...options, ca: tls.ca });
    sent.end(typeof body === "string" ? body : JSON.stringify(body));
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    const { headers, statusCode: status = 0 } = answer;
    return { status, headers, text: await text(answer), index: Number(headers["x-consul-index"]) };
  }

  /** The JSON of an answer that must have status 200; undefined if it is empty. */
  async ok<Body = unknown>(line: string, body?: unknown): Promise<Body> {
    const answer = await this.ask(line, body);
    assert.equal(answer.status, 200, `${line}: ${answer.text}`);
    return answer.text === "" ? (undefined as Body) : JSON.parse(answer.text);
  }

  async refuses(status: number, says: RegExp, line: string, body?: unknown): Promise<void> {
    const answer = await this.ask(line, body);
    assert.equal(answer.status, status, `${line.slice(0, 200)}: ${answer.text}`);
    assert.match(answer.text, says);
  }

  async register(definition: object, query = ""): Promise<void> {
    assert.equal(await this.ok(`PUT agent/service/register${query}`, definition), undefined);
  }

  /** Of the instances that `health/service/` gives. */
  async ids(rest: string): Promise<string[]> {
    return (await this.ok<HealthEntry[]>(`health/service/${rest}`)).map(
      ({ Service }) => Service.ID,
    );
  }

  /** The checks of one instance and its node, by their ids. */
  async checks(service: string, id: string = service): Promise<Record<string, CheckBody>> {
    const entries = await this.ok<HealthEntry[]>(`health/service/${service}`);
    const { Checks = [] } = entries.find(({ Service }) => Service.ID === id) ?? {};
    return Object.fromEntries(Checks.map((check) => [check.CheckID, check]));
  }

  /** Resolves once the node has registered its own service, and so changes nothing more by itself. */
  async settled(): Promise<void> {
    await eventually("the node is in the registry", () =>
      this.ok("agent/service/caucus-announced"),
    );
  }
}

export function filter(expression: string): string {
  return `filter=${encodeURIComponent(expression)}`;
}
