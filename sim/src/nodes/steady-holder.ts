import { CaucusError, encodeUtf8 } from "@caucus/base";
import { readStateLevel, STATE_LEVEL } from "@caucus/kv";
import type { KeyValues, Leases } from "@caucus/node";
import type { LastingMachine, Request } from "../raft/lasting/lasting-world.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";
import { asRoot, callerWith, puttingToken } from "./token-life.ts";

const TTL_TIMEOUTS = 6;
const RENEWALS_PER_TTL = 4;
const KEY = encodeUtf8("steady");

type Service = KeyValues & Leases;

/**
 * The client of a phase of lasting faults. It gets a token if the cluster has a secret, and a lease, which it renews
 * through the members that it is given. N333: once a renewal has succeeded, the lease must not end.
 */
export class SteadyHolder {
  readonly #world: NodesCluster;
  readonly #ttlMs: number;
  readonly #token: string | undefined;
  /** A cluster of old builds has no leases. */
  readonly hasLease: boolean;
  #through: readonly LastingMachine[] = [];
  #turn = 0;
  #hasToken = false;
  #isPreparing = false;
  #nextLease: bigint;
  #lease: bigint | undefined;
  #wasRenewed = false;
  #isOver = false;

  /** Its leases have the ids from `firstLease` on, which must be above all others. */
  constructor(world: NodesCluster, firstLease: bigint) {
    const { machines, options } = world;
    const levels = machines.map(({ node }) => (node ? readStateLevel(node.stateImage) : 0));
    this.#world = world;
    this.#ttlMs = TTL_TIMEOUTS * options.raft.electionTimeoutMs;
    this.#nextLease = firstLease;
    this.hasLease = Math.max(...levels) >= STATE_LEVEL.rights;
    this.#token =
      options.isSecured && this.hasLease ? String(firstLease).padStart(16, "0") : undefined;
    if (this.hasLease) this.#holdOn();
  }

  /** Members that have served before stay in use while there are no others. */
  serveThrough(machines: readonly LastingMachine[]): void {
    if (machines.length > 0) this.#through = machines;
  }

  /** Stops renewing. Call this when the cluster commits again, so that an end that was proposed is seen. */
  end(): void {
    this.#isOver = true;
    if (this.#wasRenewed) this.#world.counters.add("lease held through lasting faults");
    if (this.#wasRenewed && this.#token) this.#world.counters.add("lease held so with a token");
  }

  get isHolding(): boolean {
    return this.#wasRenewed;
  }

  readonly read: Request = (machine, timeoutMs, answered) => {
    this.#ask(machine, timeoutMs, (service) => service.get(KEY, { timeoutMs })).then(
      answered,
      noop,
    );
  };

  readonly write: Request = (machine, timeoutMs, answered) => {
    const command = { kind: "put", key: KEY, value: KEY } as const;
    this.#ask(machine, timeoutMs, (service, process) =>
      this.#token ? service.write(command, { timeoutMs }) : process.write(command, { timeoutMs }),
    ).then(answered, noop);
  };

  readonly renew: Request = (machine, timeoutMs, answered) => {
    const lease = this.#lease;
    if (lease === undefined) return;
    this.#ask(machine, timeoutMs, (service) => service.renewLease(lease, { timeoutMs })).then(
      () => {
        this.#wasRenewed = true;
        answered();
      },
      (thrown) => {
        if (CaucusError.from(thrown).reason !== "unknown_lease" || lease !== this.#lease) return;
        this.#lease = undefined;
        if (!this.#wasRenewed) return;
        const message = `a lease of ${this.#ttlMs} ms has ended, though its holder kept renewing`;
        this.#world.suite.report("N333: Renewed Leases Outlast Faults", message);
      },
    );
  };

  #holdOn(): void {
    this.#world.scheduler.after(this.#ttlMs / RENEWALS_PER_TTL, () => {
      if (this.#isOver) return;
      this.#holdOn();
      const machine = this.#through[this.#turn++ % this.#through.length];
      if (machine === undefined) return;
      if (this.#lease === undefined) void this.#prepare(machine);
      else this.renew(machine, this.#ttlMs / 2, noop);
    });
  }

  async #prepare(machine: LastingMachine): Promise<void> {
    const process = this.#world.machineOf(machine.key)?.process;
    if (process === undefined || this.#isPreparing) return;
    this.#isPreparing = true;
    if (this.#token !== undefined && !this.#hasToken)
      this.#hasToken = (await asRoot(process, puttingToken(this.#token, "steady"))) !== undefined;
    const timeoutMs = this.#ttlMs / 2;
    const command = { kind: "grant-lease", lease: this.#nextLease++, ttlMs: this.#ttlMs } as const;
    this.#lease = await this.#ask(machine, timeoutMs, (service) =>
      this.#token ? service.write(command, { timeoutMs }) : process.write(command, { timeoutMs }),
    ).then(() => command.lease, noop);
    this.#isPreparing = false;
  }

  #ask<Result>(
    { key }: LastingMachine,
    timeoutMs: number,
    ask: (service: Service, process: NodeProcess) => Promise<Result>,
  ): Promise<Result> {
    const process = this.#world.machineOf(key)?.process;
    if (process === undefined) return Promise.reject(new Error("it does not run"));
    return process.call(timeoutMs, (service) => {
      if (this.#token === undefined) return ask(service, process);
      return ask(callerWith(this.#token, process).keyValues, process);
    });
  }
}

function noop(): undefined {
  return undefined;
}
