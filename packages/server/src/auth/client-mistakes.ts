import type { Socket } from "node:net";
import { type Logger, TokenBucket, TokenBuckets, withoutSecrets } from "@caucus/base";
import { clientAddress } from "../limits/client-network.ts";
import type { AccessRefusals } from "./access-refusals.ts";

/** One mistake of one client is logged every five minutes. All together get 20 lines, and then six a minute. */
const OF_ONE = { burst: 1, perSecond: 1 / 300 } as const;
const OF_ALL = { burst: 20, perSecond: 1 / 10 } as const;
const KNOWN_MAX = 256;
const TEXT_LENGTH_MAX = 400;
const QUOTED = /"(?:[^"\\]|\\.)*"/g;

/** `caucus doctor` chooses its advice by these words. */
const ACTIONS = {
  host: "a host name",
  registration: "a registration",
  certificate: "a certificate",
} as const;

interface Mistake {
  readonly of: keyof typeof ACTIONS;
  readonly why: string;
  /** Only for the log. */
  readonly service?: string | undefined;
  /** How much of it those may learn who can view the cluster, but perhaps not its services. Default all. */
  readonly listed?: "all" | "unquoted" | "nothing";
}

/** H251: refused host names, registrations and certificates. Many clients swallow these errors, so the node tells its operator. */
export class ClientMistakes {
  readonly #refusals: Pick<AccessRefusals, "clients">;
  readonly #logger: Logger;
  readonly #each: TokenBuckets;
  readonly #all: TokenBucket;

  constructor(
    refusals: Pick<AccessRefusals, "clients">,
    logger: Logger,
    nowMs: () => number = () => performance.now(),
  ) {
    this.#refusals = refusals;
    this.#logger = logger;
    this.#each = new TokenBuckets(KNOWN_MAX, nowMs);
    this.#all = new TokenBucket(OF_ALL, nowMs);
  }

  note(socket: Pick<Socket, "remoteAddress">, mistake: Mistake): void {
    const { listed = "all", of } = mistake;
    const address = clientAddress(socket.remoteAddress) ?? "";
    // A quoted URL may have a password or a token.
    const whole = withoutSecrets(mistake.why).replace(QUOTED, (text) =>
      /[@?]/.test(text) ? '"…"' : text,
    );
    const reason =
      whole.length > TEXT_LENGTH_MAX ? `${whole.slice(0, TEXT_LENGTH_MAX - 1)}…` : whole;
    const why = listed === "all" ? reason : reason.replace(QUOTED, '"…"');
    if (listed !== "nothing")
      this.#refusals.clients.note({ address, user: undefined, why }, ACTIONS[of]);
    const service = mistake.service?.slice(0, TEXT_LENGTH_MAX);
    const isDue = this.#each.spendIfCovered(JSON.stringify([address, service, reason]), OF_ONE, 1);
    if (isDue && this.#all.spendIfCovered(1))
      this.#logger.warn(`${ACTIONS[of]} was refused`, { client: address, service, reason });
  }
}
