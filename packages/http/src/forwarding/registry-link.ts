/** How the registry of an agent reaches the members: the other side of `routes/services/agent-routes.ts`. */
import { once } from "node:events";
import type { ClientRequest, IncomingMessage } from "node:http";
import { CaucusError, isErrorCode, isErrorReason } from "@caucus/base";
import type { GossipService } from "@caucus/node";
import {
  type AgentLink,
  encodeCommand,
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  type FeedAnswer,
  type FeedPosition,
  type GrantsAnswer,
  type RegistryCommand,
} from "@caucus/registry";
import type { NodeSecurity } from "@caucus/security";
import { forwardedHeaders } from "./forwarded-headers.ts";
import { MemberPool, type PooledMember } from "./member-pool.ts";
import { SilentMembers } from "./silent-members.ts";

const FEED_WAIT_S = 5;
/** How long each kind of call may take, in ms. A write has five seconds at its member. */
const LIMITS_MS = { feed: 8_000, renew: 1_000, ask: 2_000, write: 6_000 } as const;
const TRIES_MAX = 3;
/** For this long, the answer to a renewal shows that a member can be reached. */
const ANSWERED_MS = 3_000;
/** A page ends within 50 rows after 256 KiB. */
const ANSWER_BYTES_MAX: number = 4 * 1_024 * 1_024;
/** What a header can carry. */
const BEARER = /^[\w.~+/-]+=*$/;

/** After these answers, another member may do better. */
const OF_MEMBER: ReadonlySet<string> = new Set([
  ...["unavailable", "no_leader", "timeout", "overloaded", "poisoned", "wrong_cluster", "internal"],
]);

type Fields = Readonly<Record<string, unknown>>;

interface Question {
  readonly path: string;
  readonly kind: keyof typeof LIMITS_MS;
  readonly bearer: string | undefined;
  readonly body?: object;
}

export class RegistryLink implements AgentLink {
  rights: AgentLink["rights"] = { cluster: undefined, version: 0 };
  readonly #gossip: SilentMembers;
  readonly #pool: MemberPool;
  readonly #token: () => string | undefined;
  /** The read that waits at a member. */
  #feeding: { readonly member: PooledMember; readonly sending: ClientRequest } | undefined;
  #isClosed = false;
  #renewedMs: number = Number.NEGATIVE_INFINITY;

  /** `token` gives the agent's own. */
  constructor(
    gossip: Pick<GossipService, "members" | "seedCluster">,
    security: NodeSecurity | undefined,
    token: () => string | undefined,
  ) {
    this.#gossip = new SilentMembers(gossip);
    this.#pool = new MemberPool(this.#gossip, security);
    this.#token = token;
  }

  async read({ cluster: before, cursor }: FeedPosition): Promise<FeedAnswer> {
    const isSame = before === this.#pool.cluster;
    const text = Buffer.from(FEED_CURSOR.encode(isSame ? cursor : FEED_START)).toString(
      "base64url",
    );
    const query = `cursor=${text}&rights_version=${this.rights.version}&wait=${FEED_WAIT_S}s`;
    const answer = await this.#ask({ path: `feed?${query}`, kind: "feed", bearer: this.#token() });
    const cluster = String(answer["cluster"]);
    const known = cluster === this.rights.cluster ? this.rights.version : 0;
    this.rights = { cluster, version: Math.max(known, Number(answer["rights_version"]) || 0) };
    return { cluster, page: FEED_PAGE.decode(Buffer.from(String(answer["page"]), "base64")) };
  }

  write(command: RegistryCommand): Promise<number> {
    return this.writeAs(this.#token(), command);
  }

  writeAs(bearer: string | undefined, command: RegistryCommand): Promise<number> {
    const body = { command: Buffer.from(encodeCommand(command)).toString("base64") };
    return this.#ask({ path: "commands", kind: "write", bearer, body }).then(indexIn);
  }

  renew(node: string | undefined): Promise<number> {
    return this.#ask({
      path: "presence",
      kind: "renew",
      bearer: this.#token(),
      body: { node },
    }).then(indexIn);
  }

  latestIndex(): Promise<number> {
    return this.#ask({ path: "index", kind: "ask", bearer: this.#token() }).then(indexIn);
  }

  grantsOf(bearer: string | undefined): Promise<GrantsAnswer> {
    return this.#grants("grants", bearer);
  }

  grantsOfRole(role: string): Promise<GrantsAnswer> {
    return this.#grants(`grants?role=${encodeURIComponent(role)}`, this.#token());
  }

  close(): void {
    this.#isClosed = true;
    this.#pool.close();
  }

  async #grants(path: string, bearer: string | undefined): Promise<GrantsAnswer> {
    const asking = this.#ask({ path, kind: "ask", bearer });
    // Asking has chosen the cluster, even if the feed has not named one yet.
    const { cluster } = this.#pool;
    return { ...grantsIn(await asking), cluster };
  }

  /** Tries another member only if that can't execute a write twice. */
  async #ask(question: Question): Promise<Fields> {
    const { bearer, kind } = question;
    if (bearer !== undefined && !BEARER.test(bearer)) {
      const options = { reason: "invalid_token", outcome: "not_applied" } as const;
      throw new CaucusError(
        "unauthenticated",
        "the credential is not valid: it is malformed",
        options,
      );
    }
    let error: CaucusError | undefined;
    for (const member of this.#membersFor(kind)) {
      if (this.#isClosed) break;
      try {
        return await this.#askMember(member, question);
      } catch (thrown) {
        error = CaucusError.from(thrown);
      }
      if (!OF_MEMBER.has(error.code)) break;
      this.#avoid(member);
      // The position of a read may be out of date by now, and a write has waited long enough.
      if (kind === "feed" || (kind === "write" && error.reason !== "no_member")) break;
      if (kind === "write" && error.outcome !== "not_applied") break;
    }
    throw error ?? unreached("gossip shows no member of its cluster", "not_applied");
  }

  /** A client waits for a member that gossip has lost only while renewals show that one answers. */
  #membersFor(kind: Question["kind"]): readonly PooledMember[] {
    const isInDoubt =
      this.#gossip.areAllSilent && performance.now() - this.#renewedMs > ANSWERED_MS;
    if (isInDoubt && (kind === "write" || kind === "ask")) return [];
    return this.#pool.members().slice(0, TRIES_MAX);
  }

  /** A member that can't reach its leader has no news either. */
  #avoid(member: PooledMember): void {
    this.#pool.avoid(member);
    const [best] = this.#pool.members();
    if (this.#feeding?.member.label === member.label && best?.label !== member.label) {
      this.#feeding.sending.destroy(new Error("another member is preferred"));
    }
  }

  async #askMember(member: PooledMember, { bearer, body, kind, path }: Question): Promise<Fields> {
    const shown = {
      ...(bearer === undefined ? {} : { authorization: `Bearer ${bearer}` }),
      ...(body === undefined ? {} : { "content-type": "application/json" }),
    };
    const sending = member.request({
      method: body === undefined ? "GET" : "POST",
      path: `/api/registry/${path}`,
      headers: forwardedHeaders(shown, this.#pool.cluster),
    });
    if (kind === "feed") this.#feeding = { member, sending };
    const limitMs = LIMITS_MS[kind];
    const timer = setTimeout(
      () => sending.destroy(new Error(`no answer within ${limitMs} ms`)),
      limitMs,
    );
    sending.on("error", () => {}).end(body && JSON.stringify(body));
    let answer: IncomingMessage;
    let fields: Fields;
    try {
      [answer] = (await once(sending, "response")) as [IncomingMessage];
      fields = await fieldsOf(answer);
    } catch (thrown) {
      // A client that has shown nothing yet may see this, so it names no address.
      const { code = "no answer" } = thrown as NodeJS.ErrnoException;
      const mayHaveWritten = kind === "write" && code !== "ECONNREFUSED";
      throw unreached(code, mayHaveWritten ? "unknown" : "not_applied");
    } finally {
      clearTimeout(timer);
      if (this.#feeding?.sending === sending) this.#feeding = undefined;
    }
    if (kind === "renew") this.#renewedMs = performance.now();
    if (answer.statusCode === 200) return fields;
    throw errorIn(answer, fields);
  }
}

async function fieldsOf(answer: IncomingMessage): Promise<Fields> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX) throw new Error("the answer is too long");
    chunks.push(chunk);
  }
  return Object(JSON.parse(Buffer.concat(chunks).toString()));
}

function unreached(why: string, outcome: "not_applied" | "unknown"): CaucusError {
  const options = { outcome, reason: "no_member", retryAfterSeconds: 1 } as const;
  return new CaucusError("unavailable", `this agent reaches no member (${why})`, options);
}

function errorIn({ headers, statusCode }: IncomingMessage, problem: Fields): CaucusError {
  const { code, detail, outcome, reason } = problem;
  if (statusCode === 404) {
    const message = "its member has no registry, which begins with Caucus 0.3.0";
    return new CaucusError("unavailable", message, { outcome: "not_applied" });
  }
  return new CaucusError(isErrorCode(code) ? code : "internal", String(detail), {
    outcome: outcome === "unknown" || outcome === "not_applied" ? outcome : undefined,
    reason: isErrorReason(reason) ? reason : undefined,
    retryAfterSeconds: Number(headers["retry-after"]) || undefined,
  });
}

function indexIn({ index }: Fields): number {
  return Number(index);
}

function grantsIn({
  discover,
  expires_in_ms,
  register,
  rights_version,
  user,
}: Fields): Omit<GrantsAnswer, "cluster"> {
  return {
    grants: { register, discover } as GrantsAnswer["grants"],
    user: String(user),
    expiresInMs: typeof expires_in_ms === "number" ? expires_in_ms : undefined,
    rightsVersion: Number(rights_version),
  };
}
