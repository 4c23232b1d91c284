/** The calls that an agent itself makes to members: JSON in both directions, each with a timeout. */
import { once } from "node:events";
import type { ClientRequest, IncomingMessage } from "node:http";
import { CaucusError, isErrorCode, isErrorReason } from "@caucus/base";
import { commandError, INVALID_CREDENTIAL } from "@caucus/node";
import { AGENT_TOKEN_HEADER, FOR_CONSUL_HEADER } from "@caucus/node/internal";
import { forwardedHeaders } from "./forwarded-headers.ts";
import type { Attempt, MemberPool, PooledMember } from "./member-pool.ts";
import { whenConnected } from "./when-connected.ts";

/**
 * The timeout of each kind of call. A member gives a write five seconds. `can` is a question about a
 * right, and its timeout begins with the connection. All other kinds belong to the registry.
 */
const TIMEOUTS_MS = { feed: 8_000, renew: 1_000, read: 2_000, write: 6_000, can: 2_000 } as const;
/** For this long, the answer to a renewal shows that a member can be reached. */
const ANSWERED_MS = 3_000;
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
  readonly #open = new Set<ClientRequest>();
  /** The read of the feed that waits at a member. */
  #feeding: { readonly label: number; readonly sending: ClientRequest } | undefined;
  #hasRegistryEnded = false;
  #renewedMs: number = Number.NEGATIVE_INFINITY;

  constructor(pool: MemberPool) {
    this.#pool = pool;
    // A member that has failed, for example because it can't reach its leader, has no news either.
    pool.onFailure = ({ label }) => {
      if (this.#feeding?.label !== label || this.#membersFor("feed")[0]?.label === label) return;
      this.#feeding.sending.destroy(new Error("another member is preferred"));
    };
  }

  /** The cluster that a call would go to now. */
  get cluster(): string | undefined {
    return this.#pool.cluster;
  }

  /** Resolves with a member's answer, or rejects with CaucusError. A write is never executed twice. */
  async ask(question: Question): Promise<JsonAnswer> {
    const { bearer, kind } = question;
    if (bearer !== undefined && !BEARER.test(bearer)) throw commandError(INVALID_CREDENTIAL);
    const attempt = (member: PooledMember): Promise<Attempt<JsonAnswer>> =>
      this.#attempt(member, question);
    return await this.#pool.tryMembers(this.#membersFor(kind), "not_applied", attempt);
  }

  /** Ends the calls of the registry for good. Forwarded requests and questions about rights go on. */
  endRegistry(): void {
    this.#hasRegistryEnded = true;
    for (const sending of this.#open) sending.destroy(new Error("the registry has stopped"));
  }

  /**
   * V19: the registry goes on calling members that gossip has lost. Its clients wait for such a member
   * only while renewals show that one answers.
   */
  #membersFor(kind: Question["kind"]): readonly PooledMember[] {
    if (kind === "can") return this.#pool.members();
    if (this.#hasRegistryEnded) return [];
    const isAnswering = performance.now() - this.#renewedMs <= ANSWERED_MS;
    return this.#pool.members({ orLost: isAnswering || kind === "feed" || kind === "renew" });
  }

  async #attempt(member: PooledMember, question: Question): Promise<Attempt<JsonAnswer>> {
    const { kind } = question;
    const sending = this.#send(member, question);
    let answer: IncomingMessage;
    let value: JsonAnswer;
    try {
      [answer] = (await once(sending, "response")) as [IncomingMessage];
      value = await jsonOf(answer, kind === "can" ? CAN_BYTES_MAX : REGISTRY_BYTES_MAX);
    } catch (thrown) {
      const { code, message: why } = thrown as NodeJS.ErrnoException;
      const mayHaveWritten = kind === "write" && code !== "ECONNREFUSED";
      const outcome = mayHaveWritten ? "unknown" : "not_applied";
      if (this.#hasRegistryEnded && kind !== "can") throw this.#pool.noMember([why], outcome);
      // The position of a read of the feed may be out of date by now.
      return { kind: "failed", why, outcome, isFinal: mayHaveWritten || kind === "feed" };
    } finally {
      this.#open.delete(sending);
      if (this.#feeding?.sending === sending) this.#feeding = undefined;
    }
    if (kind === "renew") this.#renewedMs = performance.now();
    const isClear = kind !== "can" || typeof value["allowed"] === "boolean";
    if (answer.statusCode === 200 && isClear) return { kind: "answered", value };
    const error = errorOf(answer, value, kind);
    if (kind === "can" ? OF_CLIENT.test(error.code) : !OF_MEMBER.test(error.code)) throw error;
    const why = `it answers with ${answer.statusCode}`;
    if (kind === "can") return { kind: "failed", why };
    return { kind: "failed", why, error, isFinal: kind === "feed" || kind === "write" };
  }

  #send(member: PooledMember, question: Question): ClientRequest {
    const { agentToken = "", bearer, body, isOfConsul, kind, path } = question;
    const headers = forwardedHeaders({}, member.cluster);
    if (bearer !== undefined) headers.authorization = `Bearer ${bearer}`;
    if (BEARER.test(agentToken)) headers[AGENT_TOKEN_HEADER] = agentToken;
    if (isOfConsul === true) headers[FOR_CONSUL_HEADER] = "true";
    if (body !== undefined) headers["content-type"] = "application/json";
    const sending = member.request({ method: body === undefined ? "GET" : "POST", path, headers });
    const startTimer = (): void => {
      const ms = TIMEOUTS_MS[kind];
      const timer = setTimeout(() => sending.destroy(new Error(`no answer within ${ms} ms`)), ms);
      sending.once("close", () => clearTimeout(timer));
    };
    if (kind === "can") whenConnected(sending, startTimer);
    else {
      startTimer();
      this.#open.add(sending);
    }
    if (kind === "feed") this.#feeding = { label: member.label, sending };
    return sending.on("error", () => {}).end(body && JSON.stringify(body));
  }
}

async function jsonOf(answer: IncomingMessage, bytesMax: number): Promise<JsonAnswer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new Error("its answer is too long");
    chunks.push(chunk);
  }
  return Object(JSON.parse(Buffer.concat(chunks).toString()));
}

/** The error that a member's answer stands for. */
function errorOf(
  answer: IncomingMessage,
  problem: JsonAnswer,
  kind: Question["kind"],
): CaucusError {
  if (answer.statusCode === 404) {
    const message = "its member has no registry, which begins with Caucus 0.3.0";
    return new CaucusError("unavailable", message, { outcome: "not_applied" });
  }
  const { code, detail, reason } = problem;
  const outcome = kind === "can" ? "not_applied" : problem["outcome"];
  return new CaucusError(isErrorCode(code) ? code : "internal", String(detail), {
    outcome: outcome === "unknown" || outcome === "not_applied" ? outcome : undefined,
    reason: isErrorReason(reason) ? reason : undefined,
    retryAfterSeconds: Number(answer.headers["retry-after"]) || undefined,
  });
}
