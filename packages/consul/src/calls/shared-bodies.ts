/** H150: the bodies of answers, each written once for all who ask for it. */
import { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";
import { OneAtATime, type TimeSlices } from "@caucus/node";
import type { Standing } from "@caucus/node/internal";
import type { Server } from "@caucus/server";
import { CrowdPacer, type Reservation } from "@caucus/server/internal";
import { invalid, type RouteReply, SMALL_ANSWER_BYTES } from "@caucus/server/internal/http";
import { type ConsulCall, JSON_TYPE } from "./routes.ts";

const MIB = 1_024 * 1_024;
const PIECE_LENGTH = 64 * 1_024;
const BODY_BYTES_MAX = 128 * MIB;
export const KEPT_BYTES_MAX: number = 16 * MIB;
const KEPT_MAX = 2_000;
const STEP_MS = 4;
/** How much of one body a turn of the event loop begins to send, over all its readers. */
const TURN_BYTES = 2 * MIB;
/** Each holds the records of the moment at which it was asked for. H104: half are kept for users. */
const UNFINISHED_MAX = { user: 256, guest: 128, stranger: 16 } as const;

export interface Body {
  readonly pieces: Buffer[];
  bytes: number;
  /** The first one pays for all. */
  readonly readers: Set<Reservation>;
  pacer?: CrowdPacer;
}

export function bodyOfText(text: string): Body {
  const piece = Buffer.from(text);
  return { pieces: [piece], bytes: piece.length, readers: new Set() };
}

const ofServers = new WeakMap<Server, SharedBodies>();

export function bodiesOf(server: Server): SharedBodies {
  if (!ofServers.has(server)) ofServers.set(server, new SharedBodies(server.config.slices));
  return ofServers.get(server) as SharedBodies;
}

export class SharedBodies {
  readonly #slices: TimeSlices;
  readonly #kept = new Map<string, Body>();
  readonly #unfinished = new Map<string, Promise<Body>>();
  readonly #longOnes = new OneAtATime();
  #keptBytes = 0;

  constructor(slices: TimeSlices) {
    this.#slices = slices;
  }

  /**
   * Call it within a slice. Without a key, the body is not shared. `write` returns the text in parts,
   * which may be empty, and must not change with the state while they are taken.
   */
  get(
    key: string | undefined,
    write: () => Iterable<string>,
    standing: Standing = "user",
  ): Body | Promise<Body> {
    const known = key && (this.#kept.get(key) ?? this.#unfinished.get(key));
    if (known) return known;
    const parts = write()[Symbol.iterator]();
    const body: Body = { pieces: [], bytes: 0, readers: new Set() };
    if (step(parts, body, SMALL_ANSWER_BYTES)) return this.keep(key, body);
    if (this.#longOnes.size >= UNFINISHED_MAX[standing]) {
      throw CaucusError.overloaded(`${this.#longOnes.size} long answers wait to be written`);
    }
    const finished = this.#longOnes.run(async () => {
      try {
        while (!(await this.#slices.call("long", () => step(parts, body, BODY_BYTES_MAX)))) {
          if (body.bytes <= BODY_BYTES_MAX) continue;
          throw invalid(`the answer would have more than ${BODY_BYTES_MAX} bytes; use a filter`);
        }
        return this.keep(key, body);
      } finally {
        this.#unfinished.delete(key ?? "");
      }
    });
    if (key !== undefined) this.#unfinished.set(key, finished);
    return finished;
  }

  /** If the budget has no room for the body, the handler is called again later. */
  send({ reply, request }: ConsulCall, body: Body): RouteReply {
    const { bytes, pieces, readers } = body;
    reply.type(JSON_TYPE);
    if (bytes <= SMALL_ANSWER_BYTES) return reply.send(Buffer.concat(pieces));
    const { raw, room } = request;
    if (reply.raw.destroyed || raw.socket.destroyed) return reply.send();
    if (readers.size === 0 && !room.admits(bytes)) return reply;
    const { reservation } = room;
    reservation.send(readers.size === 0 ? bytes : 0);
    readers.add(reservation);
    // The next reader must pay before this one's memory is offered to others.
    reply.raw.prependOnceListener("close", () => {
      readers.delete(reservation);
      const [payer] = readers;
      payer?.send(bytes);
    });
    const stream = Readable.from(this.#inTurn(body), { objectMode: false, highWaterMark: 1 });
    return reply.header("content-length", bytes).send(stream);
  }

  /** A socket takes megabytes at once, so writing to all readers in one turn would hold up Raft. */
  async *#inTurn(body: Body): AsyncGenerator<Buffer> {
    await new Promise<void>((goOn) => {
      body.pacer ??= new CrowdPacer(this.#slices, Math.ceil(TURN_BYTES / body.bytes));
      body.pacer.enter(goOn);
    });
    yield* body.pieces;
  }

  kept(key: string): Body | undefined {
    return this.#kept.get(key);
  }

  /** Keeps the body for later requests, until newer ones need its memory. */
  keep(key: string | undefined, body: Body): Body {
    if (key === undefined || body.bytes > KEPT_BYTES_MAX) return body;
    const replaced = this.#kept.get(key);
    if (this.#kept.delete(key)) this.#keptBytes -= key.length + (replaced?.bytes ?? 0);
    this.#kept.set(key, body);
    this.#keptBytes += key.length + body.bytes;
    for (const [oldest, { bytes }] of this.#kept) {
      if (this.#kept.size <= KEPT_MAX && this.#keptBytes <= KEPT_BYTES_MAX) break;
      this.#kept.delete(oldest);
      this.#keptBytes -= oldest.length + bytes;
    }
    return body;
  }
}

/** Writes for a short while, or until the body is over `bytesMax`. Returns whether it is complete. */
function step(parts: Iterator<string>, body: Body, bytesMax: number): boolean {
  const untilMs = performance.now() + STEP_MS;
  let text = "";
  for (;;) {
    const { done = false, value } = parts.next();
    if (!done) text += value;
    const isOver = done || body.bytes + text.length > bytesMax || performance.now() > untilMs;
    if (text.length >= PIECE_LENGTH || (isOver && text !== "")) {
      const piece = Buffer.from(text);
      body.pieces.push(piece);
      body.bytes += piece.length;
      text = "";
    }
    if (isOver) return done;
  }
}
