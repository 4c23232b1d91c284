/** Turns the bytes of a query into those of its answer. */
import { isLoopback, parseIp, TokenBucket, TokenBuckets } from "@caucus/base";
import { CODES, type Code, readQuery } from "./query.ts";
import { rankOf } from "./records.ts";
import { TCP_BYTES_MAX, UDP_BYTES_MAX, UDP_BYTES_MIN, writeReply } from "./reply.ts";
import type { Zone } from "./zone.ts";

const NETWORKS_MAX = 10_000;
/** All networks together get as much as so many of them. */
const TOTAL_NETWORKS = 16;

export interface ResponderParts {
  readonly zone: Pick<Zone, "find">;
  readonly nodeName: string;
  readonly udpBytesPerSecond: number;
  readonly nowMs: () => number;
}

export class Responder {
  readonly answered = Object.fromEntries(Object.keys(CODES).map((code) => [code, 0])) as Record<
    Code,
    number
  >;
  /** Answers that were sent without their records, so that the client has to ask over TCP. */
  throttled = 0;
  readonly #parts: ResponderParts;
  readonly #networks: TokenBuckets;
  readonly #total: TokenBucket;

  constructor(parts: ResponderParts) {
    const total = TOTAL_NETWORKS * parts.udpBytesPerSecond;
    this.#parts = parts;
    this.#networks = new TokenBuckets(NETWORKS_MAX, parts.nowMs);
    this.#total = new TokenBucket({ perSecond: total, burst: total }, parts.nowMs);
  }

  /** Undefined if nothing is to be sent. */
  respond(bytes: Buffer, client: string, transport: "udp" | "tcp"): Buffer | undefined {
    const query = readQuery(bytes);
    if (query === undefined) return undefined;
    const finding = this.#parts.zone.find(query);
    this.answered[finding.code]++;
    const rank = (): number => rankOf(`${this.#parts.nodeName} ${client}`);
    if (transport === "tcp") return writeReply(query, finding, TCP_BYTES_MAX, rank);
    const offered = Math.min(UDP_BYTES_MAX, Math.max(UDP_BYTES_MIN, query.ednsBytes ?? 0));
    const reply = writeReply(query, finding, offered, rank);
    if (this.#maySend(client, reply.length - bytes.length)) return reply;
    this.throttled++;
    return writeReply(query, finding, bytes.length, rank);
  }

  /** V16: the source of a datagram may be forged, so little more goes to a network than seems to come from it. */
  #maySend(client: string, excess: number): boolean {
    if (excess <= 0 || isLoopback(client)) return true;
    const { udpBytesPerSecond: perSecond } = this.#parts;
    const allowance = { perSecond, burst: perSecond };
    return (
      this.#networks.spendIfCovered(networkOf(client), allowance, excess) &&
      this.#total.spendIfCovered(excess)
    );
  }
}

/** The /24 or the /56. */
function networkOf(client: string): string {
  const octets = parseIp(client.replace(/^::ffff:(?=\d+\.)|%.*/, "")) ?? [];
  return octets.slice(0, octets.length === 4 ? 3 : 7).join();
}
