/** Adds the client's token to whatever a transport sends, and replaces a token that is refused. */
import { CaucusError } from "@caucus/base";
import { fieldOf, parseJson } from "../answers/json.ts";
import { Scope } from "../requests/scope.ts";
import { isLoopback } from "./loopback.ts";
import {
  bearerHeader,
  NotConnectedError,
  type Transport,
  type TransportResponse,
} from "./transport.ts";

/** A token or JWT, or a function that gets a fresh one. */
export type TokenSource = string | (() => string | Promise<string>);

/** An address that has sent many bad credentials gets 429 in place of 401. */
function refusesToken({ status, text }: TransportResponse): boolean {
  return (
    status === 401 || (status === 429 && fieldOf(parseJson(text), "reason") === "invalid_token")
  );
}

export function withToken(transport: Transport, source: TokenSource): Transport {
  const tokens = new Tokens(source);
  return {
    async send(request) {
      const { headers, signal, url } = request;
      requirePrivate(url);
      const send = (token: string): Promise<TransportResponse> =>
        transport.send({ ...request, headers: { ...headers, ...bearerHeader(token) } });
      const token = await tokens.next(undefined, signal);
      const response = await send(token);
      if (!refusesToken(response)) return response;
      // Such a request has had no effect, so even a write can be sent again.
      const fresh = await tokens.next(token, signal);
      return fresh === token ? response : send(fresh);
    },
    async *subscribe(endpoint, subscription, signal) {
      requirePrivate(endpoint);
      const token = await tokens.next(undefined, signal);
      signal.throwIfAborted();
      yield* transport.subscribe(endpoint, subscription, signal, token);
    },
  };
}

function requirePrivate(url: string): void {
  if (url.startsWith("https:") || isLoopback(url)) return;
  const message = `a token is sent only over https or to this machine, not to ${new URL(url).origin}`;
  throw new CaucusError("invalid_argument", message);
}

class Tokens {
  readonly #fetch: () => string | Promise<string>;
  #current: string | undefined;
  /** Shared by all calls that need a token at the same time. */
  #coming: Promise<string> | undefined;

  constructor(source: TokenSource) {
    this.#fetch = typeof source === "function" ? source : () => source;
  }

  /** The current token, unless that is the `refused` one. */
  async next(refused: string | undefined, signal: AbortSignal): Promise<string> {
    if (this.#current !== undefined && this.#current !== refused) return this.#current;
    const scope = new Scope(signal);
    this.#coming ??= this.#renew();
    const coming = this.#coming;
    try {
      return await new Promise((resolve, reject) => {
        const giveUp = (): void => reject(new NotConnectedError("no token came in time"));
        coming.then(resolve, reject);
        if (signal.aborted) giveUp();
        else scope.signal.addEventListener("abort", giveUp);
      });
    } finally {
      scope.detach();
      if (this.#coming === coming) this.#coming = undefined;
    }
  }

  async #renew(): Promise<string> {
    let given: unknown;
    try {
      given = await this.#fetch();
    } catch (cause) {
      throw new NotConnectedError(`no token: ${CaucusError.from(cause).message}`, { cause });
    }
    // Files end with a line break.
    const token = typeof given === "string" ? given.trim() : "";
    if (token.includes("\0")) {
      const message = "the token looks like UTF-16 that was read as UTF-8; save its file as UTF-8";
      throw new CaucusError("invalid_argument", message);
    }
    if (token.startsWith("-----BEGIN "))
      throw new CaucusError("invalid_argument", "that is a certificate or key, not a token");
    if (!/^[\w.~+/=-]+$/.test(token)) {
      throw new CaucusError("invalid_argument", "the token must be one word: a token or a JWT");
    }
    if (/^caucus-(secret|agent)-/.test(token)) {
      throw new CaucusError("invalid_argument", "that is a secret, not a token; it was not sent");
    }
    this.#current = token;
    return token;
  }
}
