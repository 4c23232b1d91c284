/** The calls that an agent itself makes to members, each with a timeout. */
import { CaucusError, isErrorCode, isErrorReason } from "@caucus/base";
import {
  AGENT_TOKEN_HEADER,
  commandError,
  FOR_CONSUL_HEADER,
  INVALID_CREDENTIAL,
  KNOWN_LEVEL_HEADER,
  KNOWN_STATE_LEVEL,
} from "@caucus/node";
import { CLUSTER_HEADER } from "./forwarded-headers.ts";
import { ANSWERED_MS } from "./gossiped-members.ts";
import { MemberExchange, type WholeAnswer } from "./member-exchange.ts";
import type { Attempt, MemberPool } from "./member-pool.ts";
import type { PooledMember } from "./member-source.ts";
import { FLEET_FEED } from "./relay-messages.ts";
import { BusyError, STEP_MS } from "./when-connected.ts";

/**
 * The least timeout of each kind of call, once it has a connection. A member gives a write five seconds.
 * `can` is a question about a right. All other kinds belong to the registry.
 */
const TIMEOUTS_MS = { feed: 8_000, renew: 1_000, read: 2_000, write: 6_000, can: 2_000 } as const;
/** Pings find a dead member sooner. An agent is slow to leave a busy one, because moving costs the others. */
const FLEET_TIMEOUTS_MS = {
  ...TIMEOUTS_MS,
  feed: FLEET_FEED.waitMsMax + 10_000,
  renew: 8_000,
} as const;
/** For so long, an agent without gossip stays with a member that has no leader. A whole fleet would move. */
const ELECTION_WAIT_MS = 3_000;
const STOPPED = "the registry has stopped";
const MOVED = "its renewals go to another member";
/** A page of the feed ends within 50 rows after 256 KiB. */
const REGISTRY_BYTES_MAX: number = 4 * 1_024 * 1_024;
const CAN_BYTES_MAX: number = 16 * 1_024;
/** The tokens that a header can carry. A subprotocol can encode anything. */
const BEARER = /^[!-~]+$/;
/** The error codes after which another member may serve the registry better. */
const OF_MEMBER = /^(unavailable|no_leader|timeout|overloaded|poisoned|wrong_cluster|internal)$/;
/** The error codes with which a member decides a question about a right. */
const OF_CLIENT = /^(unauthenticated|permission_denied|rate_limited)$/;

export type JsonAnswer = Readonly<Record<string, unknown>>;

interface Answer {
  readonly whole: WholeAnswer;
  readonly json: JsonAnswer;
}

interface Question {
  readonly kind: keyof typeof TIMEOUTS_MS;
  readonly path: string;
  readonly bearer: string | undefined;
  /** Whether it is asked for a client that has come to `/v1`. */
  readonly isOfConsul?: boolean | undefined;
  readonly agentToken?: string | undefined;
  readonly body?: object;
}

export class MemberCalls {
  readonly #pool: MemberPool;
  /** The calls of the registry that wait for their answer. */
  readonly #open = new Set<MemberExchange>();
  /** The read of the feed that waits at a member. */
  #feeding: MemberExchange | undefined;
  #failingSinceMs: number | undefined;
  #hasRegistryEnded = false;
  #renewedMs: number = Number.NEGATIVE_INFINITY;

  constructor(pool: MemberPool) {
    this.#pool = pool;
    // A member that has failed, for example because it can't reach its leader, has no news either.
    pool.onFailure = ({ label }) => {
      if (
        pool.listed ||
        this.#feeding?.member.label !== label ||
        this.#membersFor("feed")[0]?.label === label
      )
        return;
      this.#feeding.cancel("another member is preferred");
    };
  }

  /** The cluster that a call would go to now. */
  get cluster(): string | undefined {
    return this.#pool.cluster;
  }

  /** Resolves with a member's answer, or rejects with CaucusError. A write is never executed twice. */
  async ask(question: Question): Promise<JsonAnswer> {
    return (await this.#ask(question)).json;
  }

  /** Like `ask`, for an answer that is not JSON. */
  async exchange(question: Question): Promise<WholeAnswer> {
    return (await this.#ask(question)).whole;
  }

  async #ask(question: Question): Promise<Answer> {
    const { bearer, kind } = question;
    if (bearer !== undefined && !BEARER.test(bearer)) throw commandError(INVALID_CREDENTIAL);
    const attempt = async (member: PooledMember, timeoutMs: number): Promise<Attempt<Answer>> => {
      if (kind !== "feed" && kind !== "renew")
        return await this.#attempt(member, question, timeoutMs);
      // These two have loops of their own, and their agent must notice soon that it is cut off.
      const tried = await this.#attempt(member, question, 0);
      return tried.kind === "failed" ? { ...tried, isBusy: false } : tried;
    };
    return await this.#pool.tryMembers(this.#membersFor(kind), "not_applied", attempt);
  }

  /** Ends the calls of the registry for good. Forwarded requests and questions about rights go on. */
  endRegistry(): void {
    this.#hasRegistryEnded = true;
    for (const exchange of this.#open) exchange.cancel(STOPPED);
  }

  /**
   * V19: the registry goes on calling members that gossip has lost. Its clients wait for such a member
   * only while renewals show that one answers.
   */
  #membersFor(kind: Question["kind"]): readonly PooledMember[] {
    if (kind === "can") return this.#pool.members();
    if (this.#hasRegistryEnded) return [];
    const isAnswering = performance.now() - this.#renewedMs <= ANSWERED_MS;
    const members = this.#pool.members({
      orLost: isAnswering || kind === "feed" || kind === "renew",
    });
    // These two ask only the first. When all have failed, each must still get its turn. The pool
    // tries the doubted ones itself.
    const isSearching =
      (kind === "feed" || kind === "renew") && this.#pool.listed && members[0]?.hasFailed;
    if (!isSearching) return members;
    const trusted = members.filter(({ isDoubted }) => !isDoubted).length;
    return members.slice(Math.floor(Math.random() * trusted));
  }

  async #attempt(
    member: PooledMember,
    question: Question,
    timeoutMs: number,
  ): Promise<Attempt<Answer>> {
    const { kind } = question;
    if (this.#hasRegistryEnded && kind !== "can")
      throw this.#pool.noMember([STOPPED], "not_applied");
    const exchange = this.#begin(member, question, timeoutMs);
    let answer: WholeAnswer;
    try {
      answer =
        (this.#pool.listed && (await this.#relayed(exchange, kind))) ?? (await exchange.overHttp());
    } catch (thrown) {
      const { message: why } = thrown as Error;
      const mayHaveWritten = kind === "write" && exchange.mayHaveArrived;
      const outcome = mayHaveWritten ? "unknown" : "not_applied";
      if (why === MOVED || (this.#hasRegistryEnded && kind !== "can"))
        throw this.#pool.noMember([why], outcome);
      // The position of a read of the feed may be out of date by now. And a fleet's renewals pause
      // before the next member, because a slow one would otherwise cause a storm of connections.
      const isFinal =
        mayHaveWritten || kind === "feed" || (kind === "renew" && this.#pool.listed !== undefined);
      return { kind: "failed", why, outcome, isFinal, isBusy: thrown instanceof BusyError };
    } finally {
      this.#open.delete(exchange);
      if (this.#feeding === exchange) this.#feeding = undefined;
    }
    this.#pool.listed?.heard(answer.headers[CLUSTER_HEADER]);
    const judged = judge(answer, kind, this.#pool.listed !== undefined && kind === "feed");
    if (kind === "renew") this.#noteRenewal(member, judged);
    return judged;
  }

  #begin(member: PooledMember, question: Question, timeoutMs: number): MemberExchange {
    const { agentToken = "", bearer, body, isOfConsul, kind, path } = question;
    const { listed } = this.#pool;
    const headers: Record<string, string> = {};
    if (bearer !== undefined) headers["authorization"] = `Bearer ${bearer}`;
    if (BEARER.test(agentToken)) headers[AGENT_TOKEN_HEADER] = agentToken;
    if (isOfConsul === true) headers[FOR_CONSUL_HEADER] = "true";
    if (kind === "feed") headers[KNOWN_LEVEL_HEADER] = String(KNOWN_STATE_LEVEL);
    const leastMs = (listed ? FLEET_TIMEOUTS_MS : TIMEOUTS_MS)[kind];
    const exchange = new MemberExchange(member, {
      path,
      cluster:
        kind === "feed" && listed?.mayNameCluster(member.address) ? undefined : member.cluster,
      headers,
      body: body && JSON.stringify(body),
      connectionTimeoutMs: Math.max(timeoutMs, Math.min(leastMs, STEP_MS)),
      timeoutMs: Math.max(timeoutMs, leastMs),
      isOfClient: kind === "can" || kind === "read",
      answerBytesMax: kind === "can" ? CAN_BYTES_MAX : REGISTRY_BYTES_MAX,
    });
    if (kind !== "can") this.#open.add(exchange);
    if (kind === "feed") this.#feeding = exchange;
    return exchange;
  }

  async #relayed(
    exchange: MemberExchange,
    kind: Question["kind"],
  ): Promise<WholeAnswer | undefined> {
    const answer = await exchange.overRelay();
    if (answer !== undefined || kind !== "feed") return answer;
    throw new Error(
      `it does not take this agent: ${exchange.member.relay.whyDeclined ?? "it is stopping"}`,
    );
  }

  /** Throws the error of a member with which the agent should stay for now. */
  #noteRenewal(member: PooledMember, judged: Attempt<unknown>): void {
    const nowMs = performance.now();
    this.#renewedMs = nowMs;
    if (judged.kind === "answered") this.#pool.renewedAt(member);
    if (this.#pool.listed === undefined) return;
    if (judged.kind === "answered") {
      this.#failingSinceMs = undefined;
      // Only renewals show that a member still has a leader, so the feed goes where they go.
      const feeding = this.#feeding;
      if (feeding?.member.relay !== member.relay || feeding.connection?.isDraining)
        feeding?.cancel(MOVED);
      return;
    }
    this.#failingSinceMs ??= nowMs;
    if (judged.error && nowMs - this.#failingSinceMs < ELECTION_WAIT_MS) throw judged.error;
    this.#failingSinceMs = nowMs;
  }
}

/** Throws a refusal that every member would give. */
function judge(answer: WholeAnswer, kind: Question["kind"], isBinary: boolean): Attempt<Answer> {
  const json = isBinary && answer.status === 200 ? {} : jsonOf(answer);
  if (json === undefined)
    return {
      kind: "failed",
      why: "its answer is not JSON",
      outcome: kind === "write" ? "unknown" : "not_applied",
      isFinal: kind === "feed" || kind === "write",
    };
  const isClear = kind !== "can" || typeof json["allowed"] === "boolean";
  if (answer.status === 200 && isClear) return { kind: "answered", value: { whole: answer, json } };
  const error = errorOf(answer, json, kind);
  if (kind === "can" ? OF_CLIENT.test(error.code) : !OF_MEMBER.test(error.code)) throw error;
  const why = `it answers with ${answer.status}`;
  const isBusy = error.code === "overloaded";
  if (kind === "can") return { kind: "failed", why, isBusy };
  // A member without a leader has already waited for one, and so would the next.
  const mayRepeat = error.outcome === "not_applied" && (isBusy || error.code === "unavailable");
  const isFinal = kind === "feed" || (kind === "write" && !mayRepeat);
  return { kind: "failed", why: `${why}: ${error.message}`, error, isFinal, isBusy };
}

function jsonOf({ bytes }: WholeAnswer): JsonAnswer | undefined {
  try {
    return Object(JSON.parse(bytes.toString()));
  } catch {
    return undefined;
  }
}

/** The error that a member's answer stands for. */
function errorOf(answer: WholeAnswer, problem: JsonAnswer, kind: Question["kind"]): CaucusError {
  const { code, detail, reason } = problem;
  const outcome = kind === "can" ? "not_applied" : problem["outcome"];
  return new CaucusError(isErrorCode(code) ? code : "internal", String(detail), {
    outcome: outcome === "unknown" || outcome === "not_applied" ? outcome : undefined,
    reason: isErrorReason(reason) ? reason : undefined,
    retryAfterSeconds: Number(answer.headers["retry-after"]) || undefined,
  });
}
