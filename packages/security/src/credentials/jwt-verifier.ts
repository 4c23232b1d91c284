/** Verifies JWTs, a few at a time, and remembers the good ones. */
import { hash } from "node:crypto";
import {
  CaucusError,
  type Logger,
  OptionProblems,
  type Partially,
  pickDeclared,
  putNewest,
  silentLogger,
} from "@caucus/base";
import {
  JWT_OPTIONS,
  JWT_PUBLIC_ALGORITHMS,
  JWT_ROLES_CLAIM,
  type JwtAlgorithm,
  type JwtLimits,
  type JwtRefusal,
} from "./jwt-config.ts";
import { JwtKeyFile } from "./jwt-key-file.ts";
import type { JwtRules, VerifiedJwt } from "./jwt-rules.ts";

export interface JwtOptions extends Partially<JwtLimits> {
  /** A JWK set, or public keys in PEM. */
  readonly keysFile: string;
  /** What `iss` must be. */
  readonly issuer: string;
  /** What `aud` must be or contain. */
  readonly audience: string;
  /** Default: those with a public key. */
  readonly algorithms?: readonly JwtAlgorithm[];
  /** A claim, or a path such as `realm_access.roles`. Default `roles`. */
  readonly rolesClaim?: string;
  /** Whether a text in that claim is a list of words. Default: only in `scope` and `scp`. */
  readonly rolesAsWords?: boolean;
  readonly logger?: Logger;
  /** Default `Date.now`. */
  readonly wallMs?: () => number;
}

export type JwtVerdict =
  | { readonly kind: "verified"; readonly jwt: VerifiedJwt }
  | { readonly kind: "refused"; readonly reason: JwtRefusal };

export interface JwtCounts {
  readonly keys: number;
  readonly cached: number;
  readonly reloadFailures: number;
}

/** Signatures are checked on the four threads of Node.js, which files and DNS need as well. */
const LANES = 2;
const PENDING_MAX = 1_024;

type Checks = typeof import("./jwt-rules.ts");

export class JwtVerifier {
  readonly #checks: Checks;
  readonly #config: JwtRules & JwtLimits;
  readonly #file: JwtKeyFile;
  readonly #wallMs: () => number;
  /** By hash, so that no credential stays in memory; oldest first. */
  readonly #cache = new Map<string, VerifiedJwt>();
  readonly #pending = new Map<string, Promise<JwtVerdict>>();
  /** The last verification of each lane. The next one waits for it. */
  readonly #lanes: Promise<unknown>[] = Array.from({ length: LANES }, () => Promise.resolve());
  #timer: NodeJS.Timeout | undefined;

  /** @throws CaucusError `invalid_argument` for bad options, or a file without a usable key */
  static async open(options: JwtOptions): Promise<JwtVerifier> {
    // Only a node that accepts JWTs loads the library.
    const verifier = new JwtVerifier(await import("./jwt-rules.ts"), options);
    const { jwtReloadMs } = verifier.#config;
    await verifier.#file.load();
    const { shortage } = verifier.#file;
    if (shortage !== undefined) throw new CaucusError("invalid_argument", shortage);
    const reload = (): unknown => verifier.reload().then(() => verifier.#timer?.refresh());
    verifier.#timer = setTimeout(reload, jwtReloadMs).unref();
    return verifier;
  }

  private constructor(checks: Checks, options: JwtOptions) {
    const {
      algorithms = JWT_PUBLIC_ALGORITHMS,
      audience,
      issuer,
      rolesAsWords = false,
      rolesClaim = JWT_ROLES_CLAIM,
    } = options;
    const problems = new OptionProblems();
    const limits = problems.numbers(JWT_OPTIONS, pickDeclared(JWT_OPTIONS, options));
    for (const [name, value] of Object.entries({ issuer, audience, algorithms })) {
      if (!value?.length) problems.add(`the ${name} of JWTs`, value, "given");
    }
    problems.refuse();
    this.#checks = checks;
    this.#config = { ...limits, algorithms, audience, issuer, rolesAsWords, rolesClaim };
    this.#file = new JwtKeyFile(options.keysFile, algorithms, options.logger ?? silentLogger);
    this.#wallMs = options.wallMs ?? Date.now;
  }

  get counts(): JwtCounts {
    const { failures: reloadFailures, keys } = this.#file;
    return { keys: keys.length, cached: this.#cache.size, reloadFailures };
  }

  /** What decides whether a JWT is accepted, and with which roles, by the names of the flags. */
  get settings(): Readonly<Record<string, string>> {
    const { algorithms, audience, issuer, jwtLifetimeMsMax, rolesAsWords, rolesClaim } =
      this.#config;
    return {
      "jwt-keys-file": this.#file.keys
        .map(({ fingerprint }) => fingerprint)
        .sort()
        .join(),
      "jwt-issuer": issuer,
      "jwt-audience": audience,
      "jwt-algorithms": algorithms.toSorted().join(),
      "jwt-roles-claim": rolesClaim,
      "jwt-roles-as-words": `${rolesAsWords}`,
      "jwt-lifetime-ms-max": `${jwtLifetimeMsMax}`,
    };
  }

  /** A JWT that was verified earlier and still holds. Otherwise, ask `verify`. */
  cached(text: string): VerifiedJwt | undefined {
    const jwt = this.#cache.get(digestOf(text));
    return jwt !== undefined && this.whyEnded(jwt) === undefined ? jwt : undefined;
  }

  /** Undefined for as long as the JWT holds. Open streams ask this again and again. */
  whyEnded({ expiresAtMs, keyFingerprint }: VerifiedJwt): JwtRefusal | undefined {
    if (!this.#file.keys.some((key) => key.fingerprint === keyFingerprint))
      return "jwt_unknown_key";
    return this.#wallMs() >= expiresAtMs ? "jwt_expired" : undefined;
  }

  /** Never rejects. Calls with the same text share one verification. */
  async verify(text: string): Promise<JwtVerdict> {
    const keys = this.#checks.candidateKeys(text, this.#file.keys, this.#config);
    if (typeof keys === "string") return refused(keys);
    const digest = digestOf(text);
    const running = this.#pending.get(digest);
    if (running !== undefined) return await running;
    if (this.#pending.size >= PENDING_MAX) return refused("jwt_busy");
    const verdict = Promise.resolve(this.#lanes.shift())
      .then(() => this.#checks.verifyWithKeys(text, keys, this.#config, this.#wallMs()))
      .then((found) => this.#conclude(digest, found));
    this.#lanes.push(verdict);
    this.#pending.set(digest, verdict);
    return await verdict;
  }

  /** Reads the keys now, as happens every `jwtReloadMs`. Never rejects. */
  reload(): Promise<void> {
    return this.#file.reload();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #conclude(digest: string, found: VerifiedJwt | JwtRefusal): JwtVerdict {
    this.#pending.delete(digest);
    this.#cache.delete(digest);
    if (typeof found === "string") return refused(found);
    // The key may have been removed while the JWT waited.
    const ended = this.whyEnded(found);
    if (ended !== undefined) return refused(ended);
    putNewest(this.#cache, digest, found, this.#config.jwtCachedMax);
    return { kind: "verified", jwt: found };
  }
}

function digestOf(text: string): string {
  return hash("sha256", text, "base64");
}

function refused(reason: JwtRefusal): JwtVerdict {
  return { kind: "refused", reason };
}
