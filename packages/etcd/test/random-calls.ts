/** Random calls on a few keys and leases. They keep away from the listed differences. */
import type { Player, Row } from "./rows.ts";

/** With so few keys, etcd's sorting leaves equal ones in their order, as Caucus always does. */
const KEYS = ["a", "a%00", "ab", "b", "c", "%00", "%ff", "%ff%ff"];
const VALUES = ["_", "1", "2", "10", "%00", "%ff"];
const LEASES = ["1", "2", "9223372036854775807", "-4"];
const HUGE = "9223372036854775807";

class Calls {
  revision = 1;
  compacted = 0;
  #state: number;
  /** What may be missing for the next call. Of two faults, etcd may name another one than Caucus. */
  #missing = "";

  constructor(seed: number) {
    this.#state = Math.imul(seed, 0x9e3779b1) | 1;
  }

  next(): string {
    this.#missing = this.#pick(["key", "lease", "revision"]);
    const lease = (): string => `ID=${this.#pick([...LEASES, "0"])}`;
    const makers: [weight: number, make: () => string][] = [
      [25, () => this.#put()],
      [20, () => this.#range(false)],
      [5, () => this.#delete(false)],
      [30, () => this.#txn(0, true)],
      [2, () => `compact revision=${this.#anyRevision()}${this.#maybe(20, " physical")}`],
      [6, () => `grant ID=${this.#pick(LEASES)} TTL=${this.#pick([600, 9_000])}`],
      [2, () => `revoke ${lease()}`],
      [
        4,
        () => this.#pick([`ttl ${lease()} keys`, `ttl ${lease()}`, `renew ${lease()}`, "leases"]),
      ],
    ];
    return this.#pick(makers.flatMap(([weight, make]) => Array<() => string>(weight).fill(make)))();
  }

  /** etcd 3.4.23 loses deletions at the very revision of a compaction. */
  watches(): string {
    const each = [1, 2, 3].map(() => {
      const start = Math.max(1, this.revision + 1 - this.#below(12));
      const filter = this.#maybe(30, ` filters=${this.#pick(["NOPUT", "NODELETE"])}`);
      const from = `start_revision=${start === this.compacted ? start + 1 : start}`;
      return `watch ${this.#keys()} ${from}${filter}${this.#maybe(50, " prev_kv")}`;
    });
    return `${each.join("; ")}; listen`;
  }

  #put(): string {
    const value = this.#risk("key", 20, " ignore_value") || ` value=${this.#pick(VALUES)}`;
    const lease =
      this.#risk("key", 20, " ignore_lease") ||
      this.#risk("lease", 60, ` lease=${this.#pick(LEASES)}`);
    return `put ${this.#pick(KEYS)}${value}${lease}${this.#maybe(30, " prev_kv")}`;
  }

  /** etcd does not see that a deletion without an end meets a put of the same transaction. */
  #delete(isInner: boolean): string {
    const keys = this.#keys();
    return `del ${isInner ? keys.replace(/\.\.%00$/, "") : keys}${this.#maybe(50, " prev_kv")}`;
  }

  /** Given a target without an order, etcd applies the limit before it sorts. */
  #range(isInner: boolean): string {
    const bound = `${this.#pick(["min", "max"])}_${this.#pick(["mod", "create"])}_revision`;
    const revision = isInner ? this.#anyRevision().replace("-", "") : this.#anyRevision();
    const limit = this.#maybe(40, ` limit=${this.#pick([1, 1, 2, 3, -1, 5_000_000_000])}`);
    const order = this.#maybe(40, ` sort_order=${this.#pick(["ASCEND", "DESCEND"])}`);
    const target = ` sort_target=${this.#pick(["VERSION", "CREATE", "MOD", "VALUE"])}`;
    return [
      `range ${this.#keys()}${limit}${order}`,
      this.#maybe(limit !== "" && order === "" ? 0 : 50, target),
      this.#risk("revision", 60, ` revision=${revision}`),
      this.#maybe(20, ` ${bound}=${this.#anyRevision()}`),
      ...["keys_only", "count_only", "serializable"].map((flag) => this.#maybe(12, ` ${flag}`)),
    ].join("");
  }

  /** etcd lets a transaction delete what an earlier sibling has put, so later ones delete nothing. */
  #txn(depth: number, mayDelete: boolean): string {
    const parts = Array.from({ length: this.#below(3) }, () => `if(${this.#compare()})`);
    for (const branch of ["do", "else"]) {
      let isFirst = true;
      for (let left = this.#below(4); left > 0; left--) {
        const kind = this.#below(depth < 2 ? 8 : 7);
        let operation = kind < 3 ? this.#put() : this.#range(true);
        if (kind === 3 && mayDelete) operation = this.#delete(true);
        if (kind === 7) operation = this.#txn(depth + 1, mayDelete && isFirst);
        isFirst &&= kind !== 7;
        parts.push(`${branch}(${operation})`);
      }
    }
    return ["txn", ...parts].join(" ");
  }

  #compare(): string {
    const target = this.#pick([
      `version=${this.#below(4) - 1}`,
      `target=CREATE create_revision=${this.#anyRevision()}`,
      `target=MOD mod_revision=${this.#anyRevision()}`,
      `target=VALUE value=${this.#pick(VALUES)}`,
      `target=LEASE lease=${this.#pick([...LEASES, "0"])}`,
    ]);
    const results = [
      "EQUAL",
      "NOT_EQUAL",
      ...(target.includes("LEASE") ? [] : ["GREATER", "LESS"]),
    ];
    return `${this.#keys()} result=${this.#pick(results)} ${target}`;
  }

  #keys(): string {
    return this.#pick(KEYS) + this.#maybe(60, `..${this.#pick([...KEYS, "%00", "%00", "z"])}`);
  }

  #anyRevision(): string {
    const near = Math.max(0, this.revision + 1 - this.#below(10));
    return this.#maybe(15, this.#pick(["0", "-1", HUGE, `${this.compacted}`])) || `${near}`;
  }

  #risk(missing: string, percent: number, text: string): string {
    return this.#maybe(missing === this.#missing ? percent : 0, text);
  }

  #maybe(percent: number, text: string): string {
    return this.#below(100) < percent ? text : "";
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)] as T;
  }

  /** Xorshift. */
  #below(end: number): number {
    this.#state ^= this.#state << 13;
    this.#state ^= this.#state >>> 17;
    this.#state ^= this.#state << 5;
    return (this.#state >>> 8) % end;
  }
}

/** Makes `count` random calls, each chosen with the answers so far in mind. */
export async function randomRows(player: Player, seed: number, count: number): Promise<Row[]> {
  const calls = new Calls(seed);
  const rows: Row[] = [];
  while (rows.length < count) {
    const call = rows.length % 50 === 49 ? `hangup; ${calls.watches()}` : calls.next();
    const answer = await player.play(call);
    rows.push({ id: String(rows.length + 1), call, answer });
    calls.revision = Number(/^#(\d+)/.exec(answer)?.[1] ?? calls.revision);
    if (answer.startsWith("#"))
      calls.compacted = Number(/^compact revision=(\d+)/.exec(call)?.[1] ?? calls.compacted);
  }
  return rows;
}
