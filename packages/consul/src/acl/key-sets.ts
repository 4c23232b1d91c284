/** H188: fetches the keys of auth methods from the URLs that an admin has set. It follows no redirect. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { get as getByTls } from "node:https";
import { CaucusError, putNewest } from "@caucus/base";
import { type JwtKey, parseJwtKeys } from "@caucus/security";
import type { JwtMethod } from "./auth-methods.ts";

const BYTES_MAX: number = 256 * 1_024;
const TIMEOUT_MS = 5_000;
/** However many logins come, and whatever keys they name, a URL is asked at most this often. */
const PAUSE_MS = 2_000;
/** A key that the issuer has withdrawn counts for at most this long, unless the issuer can't be reached. */
const FRESH_MS = 60_000;
const URLS_MAX = 1_000;
/** A bundle of SPIFFE has its own word for the keys that sign JWTs. */
const KEY_PURPOSES = ["sig", "jwt-svid"];

interface KeySet {
  readonly askedMs: number;
  readonly keys: Promise<readonly JwtKey[]>;
}

export class KeySets {
  readonly #sets = new Map<string, KeySet>();

  /**
   * With `isSuspect`, the known keys lack the one that is wanted.
   * @throws CaucusError `unavailable` if the URL has never given any
   */
  async of(method: JwtMethod, isSuspect = false): Promise<readonly JwtKey[]> {
    const { ca, keys: fixed, url } = method;
    if (url === "") return fixed;
    const name = `${url} ${ca}`;
    const known = this.#sets.get(name);
    const ageMs = performance.now() - (known?.askedMs ?? Number.NEGATIVE_INFINITY);
    if (known !== undefined && ageMs < (isSuspect ? PAUSE_MS : FRESH_MS))
      return await known.keys.catch((thrown: unknown) =>
        isSuspect ? Promise.reject(thrown) : this.of(method, true),
      );
    const keys = fetchKeys(url, ca).catch(async (thrown: unknown) => {
      const before = await known?.keys.catch(() => undefined);
      if (before !== undefined) return before;
      const { code, message } = thrown as NodeJS.ErrnoException;
      throw new CaucusError("unavailable", `error checking JWKSURL: ${message || code}`, {
        outcome: "not_applied",
      });
    });
    putNewest(this.#sets, name, { askedMs: performance.now(), keys }, URLS_MAX);
    return await keys;
  }
}

async function fetchKeys(url: string, ca: string): Promise<readonly JwtKey[]> {
  const options = { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS), ca: ca || undefined };
  const request = (url.startsWith("https:") ? getByTls : get)(url, options).on("error", () => {});
  try {
    const [answer] = (await once(request, "response")) as [IncomingMessage];
    if (answer.statusCode !== 200) throw new Error(`it answers with ${answer.statusCode}`);
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > BYTES_MAX) throw new Error(`its answer has more than ${BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
    return parseJwtKeys(Buffer.concat(chunks).toString(), KEY_PURPOSES);
  } finally {
    request.destroy();
  }
}
