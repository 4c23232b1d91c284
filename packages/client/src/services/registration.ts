/**
 * An instance that keeps itself registered. It belongs to one node, which alone takes its heartbeats. If
 * that node fails, the instance is registered on another one, and then removed from the first by its name.
 */
import { CaucusError } from "@caucus/base";
import { readOwnNode } from "../answers/service-answers.ts";
import { checkNumber, timeoutOf } from "../client-config.ts";
import { clock } from "../requests/clock.ts";
import { now } from "../requests/moment.ts";
import type { LoopRequest, RequestLoop } from "../requests/request-loop.ts";
import { pauseFrom, Scope } from "../requests/scope.ts";
import { type LastingOptions, Retries } from "../requests/subscription.ts";
import {
  askNode,
  beating,
  deregistering,
  homesOf,
  type InstanceName,
  type InstanceOptions,
  isDenial,
  maintaining,
  registering,
  registryRequest,
  type Status,
} from "./service-requests.ts";

const TTL_MS = 10_000;
const REMOVE_AFTER_MS = 60_000;
/** A node may take a second to answer a heartbeat that changes the status. */
const ATTEMPT_MS_MIN = 1_500;
/** For so long after it was sent, a registration without an answer may still take effect. */
const DOUBT_MS = 30_000;
const CHECK = "heartbeat";

/** The default `id` is a new one. `signal` deregisters the instance. */
export interface RegisterOptions extends InstanceOptions, LastingOptions {
  /** It is critical after so long without a heartbeat. Default 10,000; from 1,000. */
  readonly ttlMs?: number | undefined;
  /** And removed after it has been critical so long. Default and minimum 60,000. */
  readonly removeAfterMs?: number | undefined;
}

export interface Registration extends AsyncDisposable {
  readonly service: string;
  readonly id: string;
  /** The node that has it now. */
  readonly node: string;
  /** Stays the same when it moves to another node. */
  readonly address: string;
  /** Aborted when it is no longer kept: it was deregistered, or the credential or its right has ended. */
  readonly signal: AbortSignal;
  /** What the heartbeats say from now on. The next one is sent at once. */
  report(status: Status, output?: string): void;
  /** Never rejects: an instance that can't be removed turns critical, and is removed later. */
  deregister(): Promise<void>;
}

export async function register(
  loop: RequestLoop,
  service: string,
  options: RegisterOptions = {},
): Promise<Registration> {
  const kept = new KeptInstance(loop, service, options);
  await kept.start();
  return kept;
}

class KeptInstance implements Registration {
  readonly service: string;
  readonly id: string;
  node = "";
  address = "";
  readonly #loop: RequestLoop;
  readonly #options: RegisterOptions;
  readonly #ttlMs: number;
  readonly #life: Scope;
  #endpoint = "";
  #cluster: string | undefined;
  /** Other nodes that may have the instance, and until when it may still appear there. */
  readonly #left = new Map<string, number>();
  #result: { readonly status: Status; readonly output?: string | undefined } = {
    status: "passing",
  };
  /** As the last heartbeat has told, so that it moves with the instance. */
  #maintenance: string | undefined;
  #moves = 0;
  #rest: Scope | undefined;
  #ended: Promise<void> | undefined;

  constructor(loop: RequestLoop, service: string, options: RegisterOptions) {
    const random = Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) =>
      byte.toString(16).padStart(2, "0"),
    );
    this.service = service;
    this.id = options.id ?? `${[...String(service)].slice(0, 50).join("")}-${random.join("")}`;
    this.#loop = loop;
    this.#options = options;
    this.#ttlMs = checkNumber("ttlMs", options.ttlMs ?? TTL_MS, { min: 1_000, unit: "ms" });
    timeoutOf(loop.config, options);
    this.#life = new Scope(options.signal);
  }

  get signal(): AbortSignal {
    return this.#life.signal;
  }

  async start(): Promise<void> {
    const retries = new Retries(this.#loop, { ...this.#options, signal: this.signal });
    try {
      for (; this.node === ""; ) {
        await this.#settle(this.#homes()).catch((thrown: unknown) => {
          if (this.node !== "") return;
          retries.failed(thrown);
          return retries.pause();
        });
      }
      this.signal.throwIfAborted();
    } catch (thrown) {
      this.#life.end();
      await this.#removeAll();
      throw thrown;
    }
    this.#ended = this.#keep().then(() => this.#removeAll());
  }

  report(status: Status, output?: string): void {
    if (!["passing", "warning", "critical"].includes(status)) {
      const message = `status must be passing, warning or critical, not ${JSON.stringify(status)}`;
      throw new CaucusError("invalid_argument", message);
    }
    const text = output === undefined ? output : String(output).slice(0, 1_024);
    this.#result = { status, output: text?.replace(/\p{Cs}/gu, "\ufffd") };
    this.#rest?.end();
  }

  async deregister(): Promise<void> {
    this.#life.end(new CaucusError("aborted", `the instance ${this.id} was deregistered`));
    await this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }

  async #keep(): Promise<void> {
    for (let [began, failures] = [now(), 0]; !this.signal.aborted; ) {
      this.#rest ??= new Scope(this.signal);
      const pauseMs = failures === 0 ? this.#ttlMs / 3 : this.#loop.pauseMs(failures);
      await pauseFrom(began, Math.min(pauseMs, this.#ttlMs / 3), this.#rest.signal);
      this.#rest.detach();
      [began, this.#rest] = [now(), new Scope(this.signal)];
      try {
        this.signal.throwIfAborted();
        await this.#renew();
        await this.#tidy();
        failures = 0;
      } catch (thrown) {
        failures++;
        if (isDenial(thrown)) this.#life.end(CaucusError.from(thrown));
        else this.#interrupted(thrown);
      }
    }
  }

  async #renew(): Promise<void> {
    const others = this.#homes().filter((endpoint) => endpoint !== this.#endpoint);
    let isCutOff: boolean;
    try {
      isCutOff = await this.#beat();
    } catch (thrown) {
      const { code } = CaucusError.from(thrown);
      if (isDenial(thrown) || code === "rate_limited") throw thrown;
      // The second means that somebody has registered the id without its check.
      const isGone = code === "not_found" || code === "invalid_argument";
      if (!isGone && others.length === 0) throw thrown;
      this.#interrupted(thrown);
      return await this.#settle(isGone ? [this.#endpoint, ...others] : others);
    }
    // The cluster takes a node that is cut off for dead. One try leaves time for the next heartbeat.
    const other = others[this.#moves++ % others.length];
    if (isCutOff && other !== undefined) await this.#settle([other]).catch(() => {});
  }

  /** Resolves with whether the node is cut off. */
  async #beat(): Promise<boolean> {
    const request = beating(this.#on(this.node), { ...this.#result, check: CHECK });
    const answer = await this.#ask(this.#endpoint, request, this.signal);
    this.#maintenance = answer.maintenance;
    return answer.cutOff;
  }

  /** Registers at the first of the endpoints that works. */
  async #settle(endpoints: readonly string[]): Promise<void> {
    let failure: unknown;
    for (const endpoint of endpoints) {
      this.signal.throwIfAborted();
      try {
        return await this.#registerAt(endpoint);
      } catch (thrown) {
        if (isDenial(thrown) || CaucusError.from(thrown).code === "invalid_argument") throw thrown;
        failure = thrown;
      }
    }
    throw failure;
  }

  async #registerAt(endpoint: string): Promise<void> {
    const { checks = [], removeAfterMs = REMOVE_AFTER_MS } = this.#options;
    // The name comes first, so that a registration whose answer is lost can be removed.
    const self = registryRequest("GET", "/api/registry/self", readOwnNode);
    const { cutOff, name: node } = await this.#ask(endpoint, self, this.signal);
    if (cutOff) throw new CaucusError("unavailable", `${endpoint} is cut off from its cluster`);
    const reason = this.#maintenance;
    const status = reason === undefined ? this.#result.status : "critical";
    const request = registering(this.#on(node), {
      ...this.#options,
      address: this.address || this.#options.address,
      checks: [{ name: CHECK, ttlMs: this.#ttlMs, removeAfterMs, status }, ...checks],
    });
    // It is not aborted: whoever deregisters must know whether it has happened.
    const { address } = await this.#ask(endpoint, request).catch((thrown: unknown) => {
      const isRefused = isDenial(thrown) || CaucusError.from(thrown).code === "invalid_argument";
      if (!isRefused) this.#left.set(node, clock.monotonicMs() + DOUBT_MS);
      throw thrown;
    });
    this.#left.set(node, 0);
    if (reason !== undefined) await this.#ask(endpoint, maintaining(this.#on(node), reason));
    if (this.node !== "" && !this.#left.has(this.node)) this.#left.set(this.node, 0);
    [this.node, this.address, this.#endpoint] = [node, address, endpoint];
    await this.#beat();
  }

  /** Removes the instance from the nodes that it has left. */
  async #tidy(): Promise<void> {
    for (const [node, untilMs] of this.#left) {
      if (node === this.node) continue;
      const isCertain = clock.monotonicMs() >= untilMs;
      const request = deregistering(this.#on(node), `it has moved to node ${this.node}`);
      await this.#ask(this.#endpoint, request, this.signal).catch((thrown: unknown) => {
        if (CaucusError.from(thrown).code !== "not_found") throw thrown;
      });
      if (isCertain) this.#left.delete(node);
    }
  }

  async #removeAll(): Promise<void> {
    const nodes = new Set([this.node, ...this.#left.keys()].filter((node) => node !== ""));
    const remove = async (node: string): Promise<unknown> =>
      this.#loop.run({ ...deregistering(this.#on(node)), safety: "repeatable" });
    await Promise.allSettled([...nodes].map(remove));
  }

  #homes(): readonly string[] {
    return homesOf(this.#loop, {
      ...this.#options,
      address: this.address || this.#options.address,
    });
  }

  #on(node: string): InstanceName {
    return { service: this.service, id: this.id, node };
  }

  #interrupted(thrown: unknown): void {
    if (this.signal.aborted) return;
    try {
      this.#options.onInterrupted?.(CaucusError.from(thrown));
    } catch (own) {
      this.#life.end(CaucusError.from(own));
    }
  }

  async #ask<Answer>(
    endpoint: string,
    request: LoopRequest<Answer>,
    signal?: AbortSignal,
  ): Promise<Answer> {
    const wholeMs = timeoutOf(this.#loop.config, this.#options);
    const timeoutMs = Math.min(wholeMs, Math.max(ATTEMPT_MS_MIN, this.#ttlMs / 4));
    const call = { timeoutMs, signal, cluster: this.#cluster };
    const { answer, cluster } = await askNode(this.#loop, endpoint, request, call);
    this.#cluster ??= cluster;
    return answer;
  }
}
