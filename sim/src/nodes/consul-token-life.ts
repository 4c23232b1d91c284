/**
 * One token of Consul with a role, a policy and an auth method of its own. An admin changes and deletes
 * these records, while a client uses the token on all nodes, during and after each change.
 */
import { CaucusError, encodeUtf8 } from "@caucus/base";
import { ACL_RULES, type AclLevel, type AclRecord } from "@caucus/kv";
import { CheckedCaller, type Command } from "@caucus/node";
import type { Dice } from "../kernel/dice.ts";
import { ConsulTokenChecker, type TokenLevel, type TokenUse } from "./checkers/consul-tokens.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";
import { asRoot } from "./token-life.ts";

const timeoutMs = 3_000;
const KEY = "consul token";
const NO_RULES = { rules: ACL_RULES.encode([]), digest: "" };
const TTL_MS = 1_000;
/** How far a node's date may be from the true time while no wall clock is set wrong. */
const DATE_ERROR_MS_MAX = 500;

type RecordType = "method" | "policy" | "role" | "token";

export class ConsulTokenLife {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #number: number;
  readonly #hash: string;
  /** The running members of the token's cluster. */
  readonly #members: () => readonly NodeProcess[];
  readonly #checker: ConsulTokenChecker;
  #expiresAtMs = 0;

  constructor(
    world: NodesCluster,
    dice: Dice,
    number: number,
    members: () => readonly NodeProcess[],
  ) {
    this.#world = world;
    this.#dice = dice;
    this.#number = number;
    this.#hash = String(number).padStart(64, "0");
    this.#members = members;
    this.#checker = new ConsulTokenChecker("write", (message) =>
      world.suite.report("Consul's Rules Hold", `token ${number}: ${message}`),
    );
  }

  /** Ends early if a change is not acknowledged, because the rules are unknown from then on. */
  async run(first: NodeProcess): Promise<void> {
    const { counters, scheduler } = this.#world;
    const end = this.#dice.pick(["expiry", "method", "policy", "token"] as const);
    if (end === "expiry") this.#expiresAtMs = first.machine.clock.trueWallMs() + TTL_MS;
    if (!(await this.#create(first))) return;
    if (end === "expiry") {
      this.#useEverywhere();
      await new Promise<void>((go) => void scheduler.after(TTL_MS + DATE_ERROR_MS_MAX, go));
      return this.#useEverywhere();
    }
    if (!(await this.#changeRules(first))) return;
    const deletion = { kind: "delete-auth-record", table: "acl", name: this.#name(end) } as const;
    if (!(await this.#change(deletion, end === "policy" ? "deny" : "invalid"))) return;
    counters.add("ACL record deleted");
    // A new record of the same name must not bring the old secret back to life.
    if (end !== "policy") await this.#change(this.#put(end, rules("write")), "invalid");
  }

  async #create(process: NodeProcess): Promise<boolean> {
    const others = [
      this.#put("method", {}),
      this.#put("policy", rules("write")),
      this.#put("role", { links: [this.#name("policy")] }),
    ];
    const written = await Promise.all(others.map((command) => asRoot(process, command)));
    if (written.includes(undefined)) return false;
    const token = this.#put("token", {
      alias: `token/${this.#hash}`,
      parent: this.#name("method"),
      links: [this.#name(this.#dice.pick(["policy", "role"]))],
      expiresAtMs: this.#expiresAtMs,
    });
    return (await asRoot(process, token)) !== undefined;
  }

  /** Restricts the token by its policy or by a rule of its own, and lifts that again. */
  async #changeRules(reader: NodeProcess): Promise<boolean> {
    const type = this.#dice.pick(["policy", "token"] as const);
    let outdated: AclRecord | undefined;
    for (const level of [type === "policy" ? "read" : "deny", "write"] as const) {
      outdated = await reader
        .call(timeoutMs, async (service) => {
          await service.history({ timeoutMs });
          return reader.member.access.read("acl", this.#name(type));
        })
        .catch(() => undefined);
      if (outdated === undefined) return false;
      const own = type === "token" && level === "write" ? NO_RULES : rules(level);
      if (!(await this.#change(this.#put(type, { ...outdated, ...own }), level))) return false;
      this.#world.counters.add("ACL record changed");
    }
    const written = await asRoot(reader, this.#put(type, { ...outdated }));
    if (written !== undefined)
      this.#world.suite.report(
        "K143: No Lost Update",
        `entry ${written.index} put an outdated ${type}`,
      );
    return true;
  }

  /** Returns whether the command, which gives the token this level, was acknowledged. */
  async #change(command: Command, level: TokenLevel): Promise<boolean> {
    const members = this.#members();
    if (members.length === 0) return false;
    const acknowledge = this.#checker.beginChange(level);
    const writing = asRoot(this.#dice.pick(members), command);
    this.#useEverywhere();
    const written = await writing;
    if (written === undefined) return false;
    acknowledge(written.index);
    // Waiting for all nodes would let one that is cut off hold up the next change.
    await Promise.race(this.#members().map((process) => this.#use(process)));
    return true;
  }

  #useEverywhere(): void {
    for (const process of this.#members()) void this.#use(process);
  }

  async #use(process: NodeProcess): Promise<void> {
    const access = this.#dice.pick(["read", "write"] as const);
    const principal = { kind: "acl", hash: this.#hash } as const;
    const { keyValues } = new CheckedCaller(process.member.access, { principal }, () => {});
    const key = encodeUtf8(KEY);
    const judge = this.#checker.beginUse();
    const { clock } = process.machine;
    const begunMs = clock.trueWallMs();
    let answer: TokenUse["answer"] = "accepted";
    let index: number | undefined;
    try {
      await process.call(timeoutMs, async () => {
        if (access === "read") await keyValues.get(key, { timeoutMs });
        else ({ index } = await keyValues.write({ kind: "put", key, value: key }, { timeoutMs }));
      });
    } catch (thrown) {
      const { code } = CaucusError.from(thrown);
      if (code !== "unauthenticated" && code !== "permission_denied") return;
      answer = code;
    }
    const expiry = this.#expiryDuring(begunMs, clock.trueWallMs());
    judge({ access, answer, expiry, index });
    this.#world.counters.add(answer === "accepted" ? "ACL token accepted" : "ACL token refused");
    if (expiry === "past") this.#world.counters.add("ACL token expired");
  }

  #expiryDuring(fromMs: number, toMs: number): TokenUse["expiry"] {
    if (this.#expiresAtMs === 0) return "ahead";
    if (this.#world.options.faults.wallClockMs > 0) return "uncertain";
    if (toMs < this.#expiresAtMs - DATE_ERROR_MS_MAX) return "ahead";
    return fromMs > this.#expiresAtMs + DATE_ERROR_MS_MAX ? "past" : "uncertain";
  }

  #name(type: RecordType): string {
    return `${type}/${this.#number}`;
  }

  #put(type: RecordType, fields: Partial<AclRecord>): Command {
    const record: AclRecord = {
      kind: "acl",
      name: this.#name(type),
      alias: "",
      parent: "",
      links: [],
      ...NO_RULES,
      expiresAtMs: 0,
      createIndex: 0,
      modifyIndex: 0,
      document: encodeUtf8("{}"),
      ...fields,
    };
    return { kind: "put-auth-record", record };
  }
}

function rules(level: AclLevel): Pick<AclRecord, "digest" | "rules"> {
  const rule = { resource: "key", name: KEY, isPrefix: true, level } as const;
  return { rules: ACL_RULES.encode([rule]), digest: `${level} ${KEY}` };
}
