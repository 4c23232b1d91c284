import type { ClientRequest } from "node:http";
import type { Socket } from "node:net";
import { GrpcConnection, pacerOf } from "@caucus/grpc";
import type { NodeSecurity } from "@caucus/security";
import { RELAY_MESSAGE_BYTES_MAX, RELAY_PATH, RELAY_PROTOCOL } from "./relay-messages.ts";
import { BusyError, STEP_MS, whenConnected } from "./when-connected.ts";

/**
 * How long an upgrade may take, and for how long a member that has declined it is not asked again.
 * At a load balancer, the next connection may lead to another member.
 */
const OF_MEMBER = { upgradeMsMax: 5_000, declinedMs: 5_000 } as const;
const OF_BALANCER = { upgradeMsMax: 2_000, declinedMs: 500 } as const;
/** So many connections that were left may still end their calls. A wait can last for minutes. */
const LEFT_MAX = 2;
/** Above the interval of pings, and well below Consul's lock delay of 15 s, so that a holder learns in time. */
const SILENCE_MS_MAX = 9_000;

const CONNECTION = {
  // Gossip usually notices a dead member first. These pings notice a path that only TCP has lost.
  keepAlive: { intervalMs: 5_000, timeoutMs: 10_000, idleIntervalMs: 30_000 },
  // With all calls of a turn in one write, the agent and its member would each wait while the other works.
  writeCalls: 16,
  streamWindowBytes: RELAY_MESSAGE_BYTES_MAX,
  // Each paused stream has a connection of a client, and those are limited.
  backlogBytesMax: Number.POSITIVE_INFINITY,
} as const;

/** Without gossip, only pings notice a dead member. Renewals come sooner, so a relay in use needs none. */
const PINGS_WITHOUT_GOSSIP = { intervalMs: 6_000, timeoutMs: 10_000 } as const;

const REFUSALS: Readonly<Record<number, string>> = {
  400: "it may demand TLS, for which this agent needs --secret-file",
  404: "it is an agent",
  421: "it does not know the host name in --seed; see its --http-hosts",
  503: "it is stopping, or has no free connection",
};

/** `declined`: the member serves only HTTP for now. An error says why it could not be reached. */
export type Relay = GrpcConnection | "declined" | Error;

type Request = (options: { path: string; headers: Record<string, string> }) => ClientRequest;

/** H181: the one gRPC connection to a member. It is opened when a call first needs it. */
export class RelayLink {
  /** What the member has answered in place of the last upgrade. */
  whyDeclined: string | undefined;
  /** Whether several members may be behind the address. */
  isBalancer = false;
  /** When the last connection was opened, and when an attempt has last ended without one. */
  openedMs: number = Number.NEGATIVE_INFINITY;
  missedMs: number = Number.NEGATIVE_INFINITY;
  readonly #security: NodeSecurity | undefined;
  readonly #forwarding: Set<ClientRequest>;
  readonly #hasGossip: boolean;
  #usedMs = 0;
  #connection: GrpcConnection | undefined;
  #left: GrpcConnection[] = [];
  #opening: Promise<Relay> | undefined;
  #declinedUntilMs = 0;
  /** What the member's certificate was verified against. */
  #authorities: string | undefined;

  /** The pool cuts whatever is in `forwarding` when the member dies. */
  constructor(
    security: NodeSecurity | undefined,
    forwarding: Set<ClientRequest>,
    hasGossip: boolean,
  ) {
    this.#hasGossip = hasGossip;
    this.#security = security;
    this.#forwarding = forwarding;
  }

  /** Whether the connection is open, and the member has lately sent anything on it. */
  get isHeard(): boolean {
    return this.#connection?.isDraining === false && this.#connection.silentMs < SILENCE_MS_MAX;
  }

  /** Whether the connection is open, but the member has answered no ping. */
  get isSilent(): boolean {
    return this.#connection?.isDraining === false && !this.isHeard;
  }

  closeIfUnusedFor(ms: number): void {
    if (this.#connection?.openCalls === 0 && performance.now() - this.#usedMs >= ms)
      this.#connection.drain();
  }

  /**
   * Lets later calls open another connection, and returns whether it has. If too many that were left still
   * have calls, only an urgent change cuts the oldest: the holder of a lock may be waiting there.
   */
  leave(isUrgent: boolean): boolean {
    this.#left = this.#left.filter(({ openCalls }) => openCalls > 0);
    const isAllowed = isUrgent || this.#left.length < LEFT_MAX;
    if (this.#connection?.isDraining !== false || !isAllowed) return false;
    this.#connection.drain();
    if (this.#left.push(this.#connection) > LEFT_MAX)
      this.#left.shift()?.destroy("this agent has left that member");
    return true;
  }

  /** A member gets at least `timeoutMs` for each step of a new connection. */
  get(request: Request, timeoutMs: number = STEP_MS): Relay | Promise<Relay> {
    this.#usedMs = performance.now();
    this.#drainIfDistrusted();
    if (this.#connection?.isDraining === false) return this.#connection;
    if (performance.now() < this.#declinedUntilMs) return "declined";
    this.#opening ??= this.#open(request, timeoutMs)
      .then((relay) => {
        this[relay instanceof GrpcConnection ? "openedMs" : "missedMs"] = performance.now();
        return relay;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }

  /** H130: no further credential goes to a member whose secret may have been removed. */
  #drainIfDistrusted(): void {
    if (this.#authorities !== this.#security?.authorities) this.#connection?.drain();
  }

  #open(request: Request, timeoutMs: number): Promise<Relay> {
    this.#authorities = this.#security?.authorities;
    // A seed that has never answered may as well be a slow member.
    const isKnownBalancer = this.isBalancer && this.#connection !== undefined;
    const { declinedMs, upgradeMsMax } = isKnownBalancer ? OF_BALANCER : OF_MEMBER;
    const stepMs = isKnownBalancer ? STEP_MS : timeoutMs;
    const headers = { connection: "upgrade", upgrade: RELAY_PROTOCOL };
    const sending = request({ path: RELAY_PATH, headers });
    const forget = (): void => void this.#forwarding.delete(sending);
    this.#forwarding.add(sending.once("close", forget));
    whenConnected(sending, stepMs, () => {
      const ms = Math.max(stepMs, upgradeMsMax);
      const timer = setTimeout(
        () => sending.destroy(new BusyError(`no answer within ${ms} ms`)),
        ms,
      );
      sending.once("close", () => clearTimeout(timer)).end();
    });
    return new Promise((resolve) => {
      sending
        .on("error", (error) => resolve(withAdvice(error)))
        .once("response", ({ statusCode = 0 }) => {
          this.whyDeclined = REFUSALS[statusCode] ?? `it answers with ${statusCode}`;
          this.#declinedUntilMs = performance.now() + declinedMs;
          resolve("declined");
          sending.destroy();
        });
      sending.once("upgrade", (_answer, socket: Socket, begun) => {
        sending.off("close", forget);
        this.whyDeclined = undefined;
        if (begun.length > 0) socket.unshift(begun);
        this.#connection = new GrpcConnection(socket.setTimeout(0).setNoDelay(), {
          ...CONNECTION,
          keepAlive: this.#hasGossip ? CONNECTION.keepAlive : PINGS_WITHOUT_GOSSIP,
          pacer: pacerOf("members"),
          closed: forget,
        });
        this.#drainIfDistrusted();
        resolve(this.#connection);
      });
    });
  }
}

function withAdvice(error: NodeJS.ErrnoException): Error {
  if (error.code !== "SELF_SIGNED_CERT_IN_CHAIN") return error;
  return new Error(
    `its certificate comes from another secret than this agent's (${error.message})`,
  );
}
