/**
 * The query of a request. As in Consul, a parameter that has no effect on a route is passed over. One
 * that Consul would honour, and Caucus can't, is refused.
 */

import { invalid, quote, type RouteRequest } from "@caucus/server/http";
import { durationMs } from "./duration.ts";
import { refuseScopes } from "./refusals.ts";

const SCOPES = ["ns", "partition", "peer", "segment", "sg"];
/** Clients that have these in their settings send them with every request. */
const OF_ALL = [...SCOPES, "dc", "pretty", "stale", "consistent", "cached", "wait"];
export const OF_BLOCKING: readonly string[] = ["index", "max_stale", "leader"];

const WAIT_MS = 5 * 60_000;
export const WAIT_MS_MAX: number = 10 * 60_000;

export interface Blocking {
  /** 0: the read does not wait. */
  readonly index: number;
  /** With a random part, so that clients that began together drift apart. */
  readonly waitMs: number;
}

export class Query {
  readonly datacenter: string;
  readonly #given: Record<string, string | readonly string[] | undefined> = {};

  /**
   * Only the `honoured` parameters, and those of all routes, can be read afterwards.
   * @throws CaucusError `invalid_argument` for another datacenter or scope
   */
  constructor({ headers, query }: RouteRequest, honoured: readonly string[], datacenter: string) {
    this.datacenter = datacenter;
    const scopes = [headers["x-consul-namespace"], headers["x-consul-partition"]];
    for (const [name, value] of Object.entries(query as Record<string, string>)) {
      if (honoured.includes(name) || OF_ALL.includes(name)) this.#given[name] = value;
      if (SCOPES.includes(name)) scopes.push(...this.all(name));
    }
    this.checkDatacenter("dc", this.text("dc"));
    refuseScopes(scopes);
    const rival = ["stale", "cached", "max_stale"].find((name) => this.has(name));
    if (rival !== undefined && this.has("consistent")) {
      throw invalid(`${rival} can't be combined with consistent`);
    }
  }

  has(name: string): boolean {
    return this.#given[name] !== undefined;
  }

  all(name: string): readonly string[] {
    const given = this.#given[name] ?? [];
    return typeof given === "string" ? [given] : given;
  }

  /** The first value, as Consul takes it. Empty if the parameter is missing. */
  text(name: string): string {
    return this.all(name)[0] ?? "";
  }

  /** @throws CaucusError `invalid_argument` unless `name` is empty or names this datacenter */
  checkDatacenter(field: string, name: string): void {
    if (name === "" || name.toLowerCase() === this.datacenter) return;
    throw invalid(
      `No path to datacenter: ${field} must be ${this.datacenter}, the only datacenter, not ${quote(name)}; --datacenter changes its name`,
    );
  }

  /** True also without a value. */
  boolean(name: string): boolean {
    const text = this.text(name);
    if (/^(|1|t|true)$/i.test(text)) return this.has(name);
    if (/^(0|f|false)$/i.test(text)) return false;
    throw invalid(`${name} must be true or false, not ${quote(text)}`);
  }

  /** Beyond 2^53 it is not exact, but still above every index. */
  integer(name: string): number | undefined {
    const text = this.text(name);
    if (/^\d{1,20}$/.test(text)) return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
    if (!this.has(name)) return undefined;
    throw invalid(`${name} must be an integer from 0 to 2^64 - 1, not ${quote(text)}`);
  }

  /** 0 if it is missing. */
  durationMs(name: string): number {
    return durationMs(name, this.text(name));
  }

  blocking(): Blocking {
    const waitMs = Math.min(this.durationMs("wait") || WAIT_MS, WAIT_MS_MAX);
    const index = this.text("index") === "" ? 0 : (this.integer("index") ?? 0);
    return { index, waitMs: Math.ceil(waitMs * (1 + Math.random() / 16)) };
  }

  /** The same for all requests that ask for the same answer, however they wait for it. */
  variant(): string {
    const shaping = ["filter", "near", "node-meta", "tag", "passing", "pretty"];
    return JSON.stringify(shaping.map((name) => this.#given[name]));
  }

  json(value: unknown): string {
    return JSON.stringify(value, undefined, this.has("pretty") ? 4 : undefined);
  }
}
