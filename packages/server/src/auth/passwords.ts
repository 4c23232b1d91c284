import { createHmac, hash, randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { type Allowance, assert, CaucusError, putNewest, TokenBuckets } from "@caucus/base";
import { subjectOfUser } from "@caucus/kv";
import {
  type AccessControl,
  aclPrincipalOf,
  isUserName,
  type RecordIn,
  USER_PREFIXES,
} from "@caucus/node";
import { createSignInToken, hashPassword, isPasswordOf, type NodeSecurity } from "@caucus/security";
import type { Auditor } from "../audit/auditor.ts";
import type { Call } from "../limits/call.ts";
import { clientNetwork } from "../limits/client-network.ts";
import type { AccessRefusals } from "./access-refusals.ts";
import { isTokenText } from "./credentials.ts";

/** Failed sign-ins count for an address, and not for a name alone: nobody can lock a user out from afar. */
const FAILURES_OF_NAME: Allowance = { perSecond: 10 / 60, burst: 10 };
const FAILURES_OF_ADDRESS: Allowance = { perSecond: 1, burst: 50 };
const REMEMBERED_MAX = 10_000;
/** Half of Node's pool of threads, which also looks names up and reads files. */
const HASHES_MAX = 2;
const WAITING_MAX = 256;
const PASSWORD_BYTES_MAX = 1_024;

export interface PasswordsParts {
  readonly access: AccessControl;
  readonly security: Pick<NodeSecurity, "ring">;
  readonly refusals: AccessRefusals;
  readonly auditor: Auditor | undefined;
}

export interface SignInRequest {
  /** Without `user:`. */
  readonly name: string;
  readonly password: string;
  readonly ttlMs: number;
  readonly context?: { check(): void };
}

/** H103: hashes the passwords of users, and gives a token for one, on a member with a secret. */
export class Passwords {
  readonly #parts: PasswordsParts;
  readonly #ofAddress = new TokenBuckets(REMEMBERED_MAX, () => performance.now());
  readonly #ofName = new TokenBuckets(REMEMBERED_MAX, () => performance.now());
  /** Addresses from which somebody has signed in. They go first, so that guessers from many others delay no client. */
  readonly #known = new Map<string, true>();
  readonly #waiting: Readonly<Record<"known" | "unknown", (() => void)[]>> = {
    known: [],
    unknown: [],
  };
  /** Keyed hashes of failed sign-ins. A client that repeats an outdated password guesses nothing new. */
  readonly #wrong = new Map<string, true>();
  readonly #wrongKey = randomBytes(32);
  #running = 0;

  constructor(parts: PasswordsParts) {
    this.#parts = parts;
  }

  /** What the record of a user keeps of a new password, which has come over `socket`. */
  async hash(socket: Socket, password: string): Promise<RecordIn<"user">["password"]> {
    requireTls(socket);
    const bytes = Buffer.byteLength(password);
    if (bytes === 0 || bytes > PASSWORD_BYTES_MAX || isTokenText(password)) {
      const message = `a password must have 1 to ${PASSWORD_BYTES_MAX} bytes, and not the form of a token or a JWT`;
      throw new CaucusError("invalid_argument", message, { outcome: "not_applied" });
    }
    const id = randomBytes(8).toString("hex");
    return { id, hash: await this.#inTurn("known", () => hashPassword(password)) };
  }

  /**
   * Whether a client has sent a token in the place of the password of `name`. An imported secret of
   * Consul can be any text, so it does not count for a user that has a password.
   */
  async isToken(call: Call, name: string, text: string): Promise<boolean> {
    if (isTokenText(text)) return true;
    if (text.length > PASSWORD_BYTES_MAX || this.#userOf(name)?.password !== undefined)
      return false;
    const { access } = this.#parts;
    requireTls(call.arrival.socket);
    this.#countFailures(call, name, 0);
    const principal = aclPrincipalOf(text);
    await access.service.history(access.rightsWithin(principal, 0));
    // A password can be a UUID too, so a secret of Consul counts only if its token exists.
    return access.read("acl-alias", `token/${principal.hash}`) !== undefined;
  }

  /** Writes nothing. Rejects with CaucusError `unauthenticated`, `rate_limited` or `overloaded`. */
  async signIn(
    call: Call,
    request: SignInRequest,
  ): Promise<{ readonly token: string; readonly expiresAtMs: number }> {
    const { access, auditor, security } = this.#parts;
    const { name, ttlMs } = request;
    requireTls(call.arrival.socket);
    this.#countFailures(call, name, 0);
    // N205: etcd's clients sign in before they open a stream, also for a watch or for renewals.
    const subjects = [USER_PREFIXES.password + name].filter(isUserName).map(subjectOfUser);
    await access.service.history({ dependsOn: () => subjects });
    const address = clientNetwork(call.peer.source);
    const queue = this.#known.has(address) ? "known" : "unknown";
    const passwordId = await this.#inTurn(queue, () => this.#check(call, request));
    putNewest(this.#known, address, true, REMEMBERED_MAX);
    const [secret] = security.ring;
    assert(secret.kind === "cluster", "a member has the secret of its cluster");
    const expiresAtMs = access.dateMs() + ttlMs;
    auditor?.record("admin", call, "allowed", {
      principal: { user: USER_PREFIXES.password + name },
    });
    return { token: createSignInToken(secret, { name, passwordId, expiresAtMs }), expiresAtMs };
  }

  /** Returns the id of the password. The limits are asked again: many guesses can wait at once. */
  async #check(call: Call, { context, name, password }: SignInRequest): Promise<string> {
    context?.check();
    this.#countFailures(call, name, 0);
    const user = this.#userOf(name);
    const stored = user?.isDisabled === false ? user.password : undefined;
    const given = password.slice(0, PASSWORD_BYTES_MAX + 1);
    const attempt = createHmac("sha256", this.#wrongKey)
      .update(JSON.stringify([clientNetwork(call.peer.source), name, given, stored?.id]))
      .digest("base64");
    const isRight = !this.#wrong.has(attempt) && (await isPasswordOf(stored?.hash, given));
    if (isRight && stored !== undefined) return stored.id;
    if (!this.#wrong.has(attempt)) this.#countFailures(call, name, 1);
    putNewest(this.#wrong, attempt, true, REMEMBERED_MAX);
    const error = new CaucusError("unauthenticated", "the name or the password is wrong", {
      reason: "invalid_token",
      outcome: "not_applied",
    });
    throw this.#parts.refusals.note(call, error, "password");
  }

  #userOf(name: string): RecordIn<"user"> | undefined {
    const userName = USER_PREFIXES.password + name;
    return isUserName(userName) ? this.#parts.access.read("user", userName) : undefined;
  }

  /** @throws CaucusError `rate_limited` if no failure is left */
  #countFailures(call: Call, name: string, failures: number): void {
    const address = clientNetwork(call.peer.source);
    if (
      this.#ofAddress.spend(address, FAILURES_OF_ADDRESS, failures) &&
      this.#ofName.spend(`${address} ${hash("sha256", name)}`, FAILURES_OF_NAME, failures)
    )
      return;
    const message =
      "too many sign-ins from this address have failed, so the password is not checked";
    const error = new CaucusError("rate_limited", message, {
      outcome: "not_applied",
      retryAfterSeconds: Math.round(1 / FAILURES_OF_NAME.perSecond),
    });
    throw this.#parts.refusals.note(call, error, "throttled");
  }

  async #inTurn<Result>(queue: "known" | "unknown", work: () => Promise<Result>): Promise<Result> {
    if (this.#waiting[queue].length >= WAITING_MAX)
      throw CaucusError.overloaded("too many passwords wait to be hashed", {
        outcome: "not_applied",
      });
    if (this.#running < HASHES_MAX) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting[queue].push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waiting.known.shift() ?? this.#waiting.unknown.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}

/** A member in mixed mode takes plain connections too. */
function requireTls(socket: Socket): void {
  if (socket instanceof TLSSocket) return;
  const message = "passwords are only taken over TLS: use https://";
  throw new CaucusError("conflict", message, { outcome: "not_applied" });
}
