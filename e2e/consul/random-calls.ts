/**
 * Random calls on keys, sessions and transactions, and their answers as lines of text. In a call, `$s3`
 * is the third session, and `$i(KEY)` the last index that an answer has shown for the key. In an
 * answer, the indexes of each key are numbered in the order in which they were first shown.
 */
import { createSeededRng, nextInteger } from "@caucus/base";
import type { ConsulApi } from "./consul-api.ts";

export const RECORDED: URL = new URL("./recorded-calls.txt", import.meta.url);

const UUID = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g;
const FLAGS = ["0", "0", "7", "3304740253564472344", "18446744073709551615"];
const NODE = '"Node":"outside","Address":"192.0.2.1"';
/** A lock delay outlasts the test, so each round has its own keys. */
const ROUND_CALLS = 50;

class Calls {
  readonly #rng: ReturnType<typeof createSeededRng>;
  #made = 0;
  #sessions = 0;

  constructor(seed: number) {
    this.#rng = createSeededRng(seed);
  }

  next(): string {
    if (this.#made++ % ROUND_CALLS === 0) return this.#check("passing");
    const put = (query: string) =>
      `PUT kv/${this.#key()}?${query}flags=${this.#pick(FLAGS)} ${this.#pick(["", "x", "y"])}`;
    const key = this.#key();
    const makers: [weight: number, make: () => string][] = [
      [12, () => this.#create()],
      [3, () => `PUT session/destroy/${this.#session()}`],
      [4, () => `${this.#pick(["PUT session/renew", "GET session/info"])}/${this.#session()}`],
      [1, () => `GET session/${this.#pick(["list", "node/outside"])}`],
      [3, () => this.#check(this.#pick(["passing", "passing", "warning", "critical"]))],
      [1, () => `PUT catalog/deregister {"Node":"outside"${this.#pick(["", ',"CheckID":"c"'])}}`],
      [16, () => put(`acquire=${this.#session()}&`)],
      [6, () => put(`release=${this.#session()}&`)],
      [6, () => put("")],
      [4, () => `PUT kv/${key}?cas=${this.#index(key)}&flags=${this.#pick(FLAGS)} z`],
      [3, () => `DELETE kv/${key}${this.#pick(["", "?recurse", `?cas=${this.#index(key)}`])}`],
      [16, () => `GET kv/${this.#pick([key, `${this.#round()}?recurse`, `${key}?keys`])}`],
      [
        25,
        () => `PUT txn [${Array.from({ length: this.#pick([1, 1, 2, 3]) }, () => this.#step())}]`,
      ],
    ];
    return this.#pick(makers.flatMap(([weight, make]) => Array(weight).fill(make)))().trimEnd();
  }

  #create(): string {
    this.#sessions++;
    const body = {
      Node: "outside",
      ...this.#pick([
        { Checks: [] },
        { NodeChecks: ["c"] },
        { ServiceChecks: [{ ID: "c" }], Checks: [] },
      ]),
      Behavior: this.#pick([undefined, "release", "delete"]),
      LockDelay: this.#pick(["0s", "0s", "60s"]),
      TTL: this.#pick([undefined, "1h", "600.0s"]),
    };
    return `PUT session/create ${JSON.stringify(body)}`;
  }

  #check(status: string): string {
    return `PUT catalog/register {${NODE},"Check":{"CheckID":"c","Name":"c","Status":"${status}"}}`;
  }

  #step(): string {
    const verb = this.#pick(
      "set set cas lock lock unlock get get-tree check-index check-session check-not-exists delete delete-tree delete-cas".split(
        " ",
      ),
    );
    const key = this.#key();
    // For a write that changes nothing, Consul 1.7.3 answers with an index that the key does not get.
    const value = btoa(String(nextInteger(this.#rng, 1e6)));
    const fields = [
      /^(set|cas|lock|unlock)$/.test(verb) && `"Value":"${value}","Flags":${this.#pick(FLAGS)}`,
      /cas|index/.test(verb) && `"Index":${this.#index(key)}`,
      /lock|session/.test(verb) && `"Session":"${this.#session()}"`,
    ];
    return `{"KV":{${[`"Verb":"${verb}","Key":"${key}"`, ...fields.filter(Boolean)]}}}`;
  }

  #round(): string {
    return `r${Math.floor(this.#made / ROUND_CALLS)}/`;
  }

  #key(): string {
    return this.#round() + this.#pick(["a", "a/b", "c"]);
  }

  #session(): string {
    return `$s${Math.max(0, this.#sessions - this.#pick([0, 0, 1, 2]))}`;
  }

  #index(key: string): string {
    return this.#pick([`$i(${key})`, `$i(${key})`, "0", "999999999"]);
  }

  #pick<T>(among: readonly T[]): T {
    return among[nextInteger(this.#rng, among.length)] as T;
  }
}

export function randomCalls(seed: number, count: number): string[] {
  const calls = new Calls(seed);
  return Array.from({ length: count }, () => calls.next());
}

/** Makes the calls on an empty store, and returns a line `call | answer` for each. */
export async function play(api: ConsulApi, calls: readonly string[]): Promise<string[]> {
  const player = new Player(api);
  const lines = [];
  for (const call of calls) lines.push(`${call} | ${await player.answerTo(call)}`.trimEnd());
  return lines;
}

class Player {
  readonly #api: ConsulApi;
  /** One that could not be created has an id that no session has. */
  readonly #sessions = [unusedId(0)];
  readonly #indexes = new Map<string, number[]>();

  constructor(api: ConsulApi) {
    this.#api = api;
  }

  async answerTo(call: string): Promise<string> {
    const [method, path = "", body = ""] = call
      .replace(/\$s(\d+)/g, (_, at) => this.#sessions[at] ?? "")
      .replace(/\$i\((.*?)\)/g, (_, key) => String(Math.max(0, ...(this.#indexes.get(key) ?? []))))
      .split(" ");
    const { status, text } = await this.#api.ask(`${method} ${path}`, body);
    if (path === "session/create")
      this.#sessions.push(text.match(UUID)?.[0] ?? unusedId(this.#sessions.length));
    const named = text
      .replace(UUID, (id) => `$s${this.#sessions.indexOf(id)}`)
      .replace(/modify index \d+ != \d+/g, "modify index differs");
    // Clients know other errors by their status and their first words.
    if (status !== 200 && status !== 409) return `${status} ${named.split(" ", 2).join(" ")}`;
    const parsed = JSON.parse(named.replace(/("Flags": ?)(\d+)/g, '$1"$2"'));
    if (path.startsWith("session/") && Array.isArray(parsed))
      parsed.sort((a, b) => a.ID.localeCompare(b.ID));
    return `${status} ${JSON.stringify(parsed, (_, value) => this.#numbered(value))}`;
  }

  #numbered(value: { Key?: string; CreateIndex?: number; ModifyIndex?: number } | null): unknown {
    if (value?.CreateIndex === undefined) return value;
    const { CreateIndex, Key, ModifyIndex = 0, ...rest } = value;
    if (Key === undefined) return rest;
    const seen = [...new Set([...(this.#indexes.get(Key) ?? []), CreateIndex, ModifyIndex])];
    this.#indexes.set(Key, seen);
    return { Key, ...rest, indexes: [seen.indexOf(CreateIndex), seen.indexOf(ModifyIndex)] };
  }
}

function unusedId(number: number): string {
  return `00000001-0000-0000-0000-${String(number).padStart(12, "0")}`;
}

/** The first line in which two plays differ, after the lines that led to it; empty if there is none. */
export function firstDifference(ours: readonly string[], theirs: readonly string[]): string {
  const at = theirs.findIndex((line, place) => line !== ours[place]);
  if (at < 0) return "";
  const before = theirs.slice(Math.max(0, at - 10), at);
  return [...before, `Consul: ${theirs[at]}`, `Caucus: ${ours[at]}`].join("\n");
}
