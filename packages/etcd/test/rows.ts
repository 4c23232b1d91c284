/**
 * Calls and their answers as lines of text: `id | call | answer`. fixtures/rows.txt explains them.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, type Call, type EtcdClient } from "./client.ts";
import type { KeyValue, Message, WatchEvent } from "./message.ts";

export interface Row {
  readonly id: string;
  readonly call: string;
  readonly answer: string;
}

export function fixture(name: string): URL {
  return new URL(`./fixtures/${name}`, import.meta.url);
}

/** The rows under each heading. They begin with an empty store. */
export function readBlocks(name: string): [title: string, rows: Row[]][] {
  const [, ...blocks] = readFileSync(fixture(name), "utf8").split(/^## /m);
  return blocks.map((block) => {
    const [title = "", ...lines] = block.trim().split("\n");
    const rows = lines.map((line) => line.split("|").map((cell) => cell.trim()));
    return [title, rows.map(([id = "", call = "", answer = ""]) => ({ id, call, answer }))];
  });
}

const VERBS: Readonly<Record<string, string>> = {
  ...{ range: "Range", put: "Put", del: "DeleteRange", txn: "Txn", compact: "Compact" },
  ...{ grant: "LeaseGrant", revoke: "LeaseRevoke", ttl: "LeaseTimeToLive" },
  ...{ renew: "LeaseKeepAlive", leases: "LeaseLeases" },
};
const OPERATIONS: Readonly<Record<string, string>> = {
  ...{ range: "request_range", put: "request_put", del: "request_delete_range" },
  txn: "request_txn",
};
const OF_WATCHES: Readonly<Record<string, string>> = {
  watch: "create_request",
  cancel: "cancel_request",
};
const HAS_KEY = ["range", "put", "del", "watch", "if"];
const LISTS: Readonly<Record<string, string>> = { if: "compare", do: "success", else: "failure" };

/** Takes the words of one message from the front, up to its closing parenthesis. */
function parse(verb: string, words: string[]): Message {
  const message: Record<string, unknown> = {};
  const add = (list: string, item: unknown): void => {
    message[list] = [...((message[list] as unknown[]) ?? []), item];
  };
  if (HAS_KEY.includes(verb)) {
    const [key = "", end = ""] = (words.shift() ?? "").split("..").map(textOf);
    Object.assign(message, { key }, end === "" ? {} : { range_end: end });
  }
  for (let word = words.shift(); word !== undefined && word !== ")"; word = words.shift()) {
    const [name = "", value] = word.split(/[=(]/);
    if (word === "if(") add("compare", parse("if", words));
    else if (word.endsWith("(") && name in LISTS) {
      const inner = words.shift() ?? "";
      const operation = inner === ")" ? {} : { [OPERATIONS[inner] ?? ""]: parse(inner, words) };
      add(LISTS[name] ?? "", operation);
    } else if (word.endsWith("(")) message[name] = parse(name, words);
    else if (name === "filters") add(name, value);
    else if (/^(sort_|result|target$)/.test(name) && /^\d/.test(value ?? ""))
      message[name] = Number(value);
    else message[name] = value === undefined ? true : textOf(value);
  }
  return message;
}

function textOf(word: string): string {
  if (word === "_") return "";
  return word.replace(/%(..)/g, (_all, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}

function showBytes(text = ""): string {
  return text.replace(/[^ -~]/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex")}`);
}

function showKey({ create_revision, key, lease, mod_revision, value, version }: KeyValue): string {
  const numbers = [create_revision, mod_revision, version].filter(Boolean).join("/");
  return `${showBytes(key)}${value ? `=${showBytes(value)}` : ""}@${numbers}${lease ? `~${lease}` : ""}`;
}

function showEvent({ kv, prev_kv, type }: WatchEvent): string {
  return `${type ? "-" : ""}${showKey(kv)}${prev_kv ? `<${showKey(prev_kv)}` : ""}`;
}

/** Leaves out what differs from run to run: the ids in the header, and the time that is left. */
function show({ end, header, ...fields }: Message): string {
  if (end !== undefined) return end;
  if (fields["grantedTTL"] !== undefined) delete fields.TTL;
  const shown = Object.entries(fields).map(([name, value]) => {
    if (name.startsWith("response_")) return `${name.slice(9, 12)}(${show(value as Message)})`;
    if (value === true) return name;
    const items = [value].flat().map((item) => {
      if (typeof item !== "object") return showBytes(String(item));
      return /kvs?$/.test(name) ? showKey(item as KeyValue) : show(item as Message);
    });
    if (name === "keys" || name === "leases") items.sort();
    return Array.isArray(value) ? `${name}[${items.join(" ")}]` : `${name}=${items}`;
  });
  return [...(header ? [`#${header.revision ?? ""}`] : []), ...shown.sort()].join(" ");
}

/** Makes the calls of rows. They share one stream of watches. */
export class Player {
  readonly #client: EtcdClient;
  readonly #catchUpMs: number;
  #watches: Call | undefined;

  /** `catchUpMs`: etcd 3.4 answers a request for progress before the events, so it gets this long. */
  constructor(client: EtcdClient, catchUpMs = 0) {
    this.#client = client;
    this.#catchUpMs = catchUpMs;
  }

  /** The answer to the last of the calls. `do(...)*3` stands for three of them. */
  async play(calls: string): Promise<string> {
    let answer = "";
    for (const call of calls.split(";")) {
      const repeated = call.replace(/(\w+\([^()]*\))\*(\d+)/g, (_all, part, n) => part.repeat(n));
      const [verb = "", ...words] = repeated.match(/[^\s()]+\(?|\)/g) ?? [];
      const request = parse(verb, words);
      if (verb === "listen") answer = await this.#listen();
      else if (verb in OF_WATCHES) this.#stream().send({ [OF_WATCHES[verb] ?? ""]: request });
      else if (verb === "hangup") this.close();
      else answer = show(await ask(this.#client, VERBS[verb] ?? verb, request));
    }
    return answer;
  }

  close(): void {
    this.#watches?.cancel();
    this.#watches = undefined;
  }

  #stream(): Call {
    this.#watches ??= this.#client.open("Watch");
    return this.#watches;
  }

  /** What each watch has been told, however that was divided into messages. */
  async #listen(): Promise<string> {
    if (this.#catchUpMs > 0) await sleep(this.#catchUpMs);
    this.#stream().send({ progress_request: {} });
    const told = new Map<number, string[]>();
    for (;;) {
      const { events, header, watch_id: id = 0, ...rest } = await this.#stream().next();
      if (rest.end !== undefined) return rest.end;
      if (id === -1 && rest.created === undefined) {
        const watches = [...told].sort(([a], [b]) => a - b);
        const each = watches.map(([watch, all]) => `${watch}[${all.join(" ")}]`);
        return [`#${header?.revision}`, ...each].join(" ");
      }
      told.set(id, [...(told.get(id) ?? []), ...(events?.map(showEvent) ?? [show(rest)])]);
    }
  }
}

/** The rows that are answered otherwise, each with both answers. */
export async function differences(
  player: Pick<Player, "close" | "play">,
  rows: readonly Row[],
): Promise<string[]> {
  const found: string[] = [];
  for (const { answer, call, id } of rows) {
    const given = await player.play(call);
    if (given !== answer && answer !== "") found.push(`${id} ${call}\n  ${answer}\n  ${given}`);
  }
  player.close();
  return found;
}
