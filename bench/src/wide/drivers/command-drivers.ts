/** The commands `caucus`, `etcdctl` and `consul`. Each call starts a process. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempDisposable, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installed } from "@caucus/base/testing";
import { programIn } from "../../systems/caucus-system.ts";
import { bodyOf, pairsIn, recordsIn } from "./api-driver.ts";
import {
  base64,
  type Driver,
  type Endpoint,
  type Entry,
  endOf,
  HOST,
  type Instance,
  type Later,
  type Listed,
  type Page,
  type Pair,
  type Transaction,
  TTL_SECONDS,
} from "./driver.ts";
import { entriesIn, type RangeAnswer } from "./gateway-driver.ts";
import { occurrences } from "./http-pool.ts";

const COMMAND_TIMEOUT_MS = 120_000;

interface Streams {
  readonly input?: string;
  /** The command is ended once it has printed so many. */
  readonly lines?: number;
}

export class CaucusCommand implements Partial<Driver> {
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  put({ key, value }: Pair): Promise<unknown> {
    return this.#run(["kv", "put", key, value]);
  }

  async get(key: string): Promise<Entry | undefined> {
    const { value, mod_revision } = JSON.parse(await this.#run(["kv", "get", key, "--json"]));
    return { key, value, revision: mod_revision };
  }

  remove(key: string): Promise<unknown> {
    return this.#run(["kv", "delete", key]);
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.#run(["kv", "delete", prefix, "--prefix"]);
  }

  async list(page: Page): Promise<Later<Pair[]>> {
    const words = ["kv", "list", page.prefix, "--json", `--after=${page.after}`];
    const printed = await this.#run([...words, ...pageFlags(page, "--revision")]);
    return () =>
      (JSON.parse(printed) as { entries: (Pair | string)[] }).entries.map((entry) =>
        typeof entry === "string" ? { key: entry, value: "" } : entry,
      );
  }

  async export(prefix: string): Promise<Later<Pair[]>> {
    const printed = await this.#run(["export", "--prefix", prefix]);
    return () => pairsIn(printed);
  }

  import(pairs: readonly Pair[]): Promise<unknown> {
    const lines = pairs.map(({ key, value }) => `${JSON.stringify({ key, value })}\n`);
    return this.#run(["import", "-"], { input: lines.join("") });
  }

  async transact(transaction: Transaction): Promise<Later<Pair[]>> {
    const printed = await this.#run(["kv", "txn", bodyOf(transaction), "--json"]);
    return () => recordsIn(printed);
  }

  async replay(prefix: string, revision: number, events: number): Promise<Later<Pair[]>> {
    const words = ["kv", "watch", prefix, `--revision=${revision}`, "--json"];
    const printed = await this.#run(words, { lines: events });
    return () => pairsIn(printed);
  }

  async grant(): Promise<string> {
    return (await this.#run(["lease", "grant", `${TTL_SECONDS}s`])).trim();
  }

  renew(lease: string): Promise<unknown> {
    return this.#run(["lease", "keep-alive", lease, "--once"]);
  }

  revoke(lease: string): Promise<unknown> {
    return this.#run(["lease", "revoke", lease]);
  }

  /** The work is a further command. */
  async lock(name: string): Promise<void> {
    assert.match(await this.#run(["lock", name, "--", "echo", "held"]), /^held$/m);
  }

  compact(revision: number): Promise<unknown> {
    return this.#run(["kv", "compact", `${revision}`]);
  }

  backup(): Promise<number> {
    return bytesSaved((file) => this.#run(["backup", file]));
  }

  register({ service, id, address, port }: Instance): Promise<unknown> {
    const flags = [`--id=${id}`, `--address=${address}`, `--port=${port}`];
    return this.#run(["service", "register", service, ...flags]);
  }

  deregister({ service, id }: Instance): Promise<unknown> {
    return this.#run(["service", "deregister", service, `--id=${id}`]);
  }

  async healthy(service: string): Promise<Listed> {
    const printed = await this.#run(["service", "show", service, "--available", "--json"]);
    const { index, instances } = JSON.parse(printed) as { index: number; instances: Instance[] };
    return { index, instances: () => instances };
  }

  async services(): Promise<Later<string[]>> {
    const printed = await this.#run(["service", "list", "--json"]);
    const { services } = JSON.parse(printed) as { services: { name: string }[] };
    return () => services.map(({ name }) => name);
  }

  close(): void {}

  #run(words: readonly string[], streams?: Streams): Promise<string> {
    const { httpPort, program = programIn() } = this.#endpoint;
    const variables = { CAUCUS_ENDPOINT: `http://${HOST}:${httpPort}` };
    return run(process.execPath, [program, ...words], variables, streams);
  }
}

export class EtcdCommand implements Partial<Driver> {
  readonly #program: string = installed("etcdctl") ?? "etcdctl";
  readonly #port: number;

  constructor({ etcdPort }: Endpoint) {
    this.#port = etcdPort;
  }

  put({ key, value }: Pair): Promise<unknown> {
    return this.#run("put", key, value);
  }

  async get(key: string): Promise<Entry | undefined> {
    return (await this.#entries(key))()[0];
  }

  remove(key: string): Promise<unknown> {
    return this.#run("del", key);
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.#run("del", prefix, "--prefix");
  }

  /** An argument can't hold a zero byte, and no key has one below `!`. */
  list(page: Page): Promise<Later<Pair[]>> {
    return this.#entries(`${page.after}!`, endOf(page.prefix), ...pageFlags(page, "--rev"));
  }

  export(prefix: string): Promise<Later<Pair[]>> {
    return this.#entries(prefix, "--prefix");
  }

  async transact({ reads = [], puts = [] }: Transaction): Promise<Later<Pair[]>> {
    const operations = [
      ...reads.map(({ after, prefix, limit }) => `get ${after}! ${endOf(prefix)} --limit=${limit}`),
      ...puts.map(({ key, value }) => `put ${key} ${value}`),
    ];
    const input = `\n${operations.join("\n")}\n\n\n`;
    const printed = await this.#runWith(["txn", "--write-out=json"], { input });
    type Answer = { responses: { Response: Record<string, RangeAnswer> }[] };
    return () =>
      (JSON.parse(printed) as Answer).responses
        .flatMap(({ Response }) => Object.values(Response))
        .flatMap(entriesIn);
  }

  /** An event is three lines: its type, its key and its value. */
  async replay(prefix: string, revision: number, events: number): Promise<Later<Pair[]>> {
    const words = ["watch", prefix, "--prefix", `--rev=${revision}`];
    const printed = await this.#runWith(words, { lines: 3 * events });
    return () =>
      Array.from(printed.matchAll(/^PUT\n(.*)\n(.*)$/gm), ([, key = "", value = ""]) => ({
        key,
        value,
      }));
  }

  async grant(): Promise<string> {
    return (await this.#run("lease", "grant", `${TTL_SECONDS}`)).split(" ")[1] ?? "";
  }

  async renew(lease: string): Promise<void> {
    assert.match(await this.#run("lease", "keep-alive", lease, "--once"), /keepalived/);
  }

  revoke(lease: string): Promise<unknown> {
    return this.#run("lease", "revoke", lease);
  }

  /** The work is a further command. */
  async lock(name: string): Promise<void> {
    assert.match(await this.#run("lock", name, "echo", "held"), /^held$/m);
  }

  compact(revision: number): Promise<unknown> {
    return this.#run("compaction", `${revision}`);
  }

  backup(): Promise<number> {
    return bytesSaved((file) => this.#run("snapshot", "save", file));
  }

  close(): void {}

  async #entries(...words: readonly string[]): Promise<Later<Entry[]>> {
    const printed = await this.#run("get", ...words, "--write-out=json");
    return () => entriesIn(JSON.parse(printed));
  }

  #run(...words: readonly string[]): Promise<string> {
    return this.#runWith(words, {});
  }

  #runWith(words: readonly string[], streams: Streams): Promise<string> {
    return run(
      this.#program,
      words,
      { ETCDCTL_ENDPOINTS: `http://${HOST}:${this.#port}` },
      streams,
    );
  }
}

/** Only what `etcdctl` lacks. */
export class ConsulCommand implements Partial<Driver> {
  readonly #program: string = installed("consul") ?? "consul";
  readonly #port: number;

  constructor({ httpPort }: Endpoint) {
    this.#port = httpPort;
  }

  import(pairs: readonly Pair[]): Promise<unknown> {
    const records = pairs.map(({ key, value }) => ({ key, flags: 0, value: base64(value) }));
    return this.#run(["kv", "import", "-"], { input: JSON.stringify(records) });
  }

  register({ service, id, address, port }: Instance): Promise<unknown> {
    const flags = [`-name=${service}`, `-id=${id}`, `-address=${address}`, `-port=${port}`];
    return this.#run(["services", "register", ...flags]);
  }

  deregister({ id }: Instance): Promise<unknown> {
    return this.#run(["services", "deregister", `-id=${id}`]);
  }

  async services(): Promise<Later<string[]>> {
    const printed = await this.#run(["catalog", "services"]);
    return () => printed.trim().split("\n");
  }

  close(): void {}

  #run(words: readonly string[], streams?: Streams): Promise<string> {
    return run(this.#program, words, { CONSUL_HTTP_ADDR: `${HOST}:${this.#port}` }, streams);
  }
}

function run(
  program: string,
  words: readonly string[],
  variables: Readonly<Record<string, string>>,
  { input = "", lines = Infinity }: Streams = {},
): Promise<string> {
  // The user's own variables could name another cluster, or a credential for one.
  const env = { PATH: "/usr/bin:/bin", ...variables };
  return new Promise((resolve, reject) => {
    let left = lines;
    const options = { env, maxBuffer: Infinity, timeout: COMMAND_TIMEOUT_MS };
    const child = execFile(program, words, options, (error, printed) =>
      error === null || left <= 0 ? resolve(printed) : reject(error),
    );
    child.stdin?.on("error", () => {}).end(input);
    child.stdout?.on("data", (text: string) => {
      left -= occurrences(text, "\n");
      if (left <= 0) child.kill("SIGKILL");
    });
  });
}

function pageFlags({ limit, revision, isNamesOnly }: Page, revisionFlag: string): string[] {
  return [
    `--limit=${limit}`,
    ...(revision === undefined ? [] : [`${revisionFlag}=${revision}`]),
    ...(isNamesOnly ? ["--keys-only"] : []),
  ];
}

async function bytesSaved(save: (file: string) => Promise<unknown>): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "caucus-bench-"));
  const file = join(folder.path, "backup");
  await save(file);
  return (await stat(file)).size;
}
