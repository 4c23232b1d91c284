/**
 * The bodies of reads. Requests for the same one share its text, and its place in the budget of
 * answers. A long one is written in slices of time.
 */
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";
import { OneAtATime, type TimeSlices } from "@caucus/node";
import type { MemoryBudget } from "@caucus/server";
import { invalid } from "@caucus/server/internal/http";
import type { FastifyReply } from "fastify";

const MIB = 1_024 * 1_024;
const PIECE_LENGTH = 64 * 1_024;
/** Such a body is sent in one write. The number of connections bounds their total. */
const SMALL_BYTES = 16 * 1_024;
const BODY_BYTES_MAX = 128 * MIB;
const KEPT_BYTES_MAX = 16 * MIB;
const KEPT_MAX = 2_000;
const STEP_MS = 4;
/** Each holds the records of the moment at which it was asked for. */
const UNFINISHED_MAX = 256;

interface Body {
  readonly pieces: Buffer[];
  bytes: number;
  /** The first one pays for all. */
  readonly readers: Set<Socket>;
}

export class SharedBodies {
  readonly #slices: TimeSlices;
  readonly #budget: MemoryBudget;
  readonly #kept = new Map<string, Body>();
  readonly #unfinished = new Map<string, Promise<Body>>();
  readonly #longOnes = new OneAtATime();
  #keptBytes = 0;

  constructor(slices: TimeSlices, budget: MemoryBudget) {
    this.#slices = slices;
    this.#budget = budget;
  }

  /**
   * Call it within a slice. Without a key, the body is not shared. `write` returns the text in parts,
   * which may be empty, and must not change with the state while they are taken.
   */
  get(key: string | undefined, write: () => Iterable<string>): Body | Promise<Body> {
    const known = key && (this.#kept.get(key) ?? this.#unfinished.get(key));
    if (known) return known;
    const parts = write()[Symbol.iterator]();
    const body: Body = { pieces: [], bytes: 0, readers: new Set() };
    if (step(parts, body, SMALL_BYTES)) return this.#keep(key, body);
    if (this.#longOnes.size >= UNFINISHED_MAX) {
      throw CaucusError.overloaded(`${UNFINISHED_MAX} long answers wait to be written`);
    }
    const finished = this.#longOnes.run(async () => {
      try {
        while (!(await this.#slices.call("long", () => step(parts, body, BODY_BYTES_MAX)))) {
          if (body.bytes <= BODY_BYTES_MAX) continue;
          throw invalid(`the answer would have more than ${BODY_BYTES_MAX} bytes; use a filter`);
        }
        return this.#keep(key, body);
      } finally {
        this.#unfinished.delete(key ?? "");
      }
    });
    if (key !== undefined) this.#unfinished.set(key, finished);
    return finished;
  }

  /** @throws CaucusError `overloaded` if the budget has no room for it */
  send(reply: FastifyReply, body: Body): FastifyReply {
    const { bytes, pieces, readers } = body;
    if (bytes <= SMALL_BYTES && pieces.length === 1) return reply.send(pieces[0]);
    const { socket } = reply.request.raw;
    const limit = readers.size === 0 ? this.#budget.take(socket, bytes) : undefined;
    if (limit !== undefined) throw CaucusError.overloaded(limit);
    if (reply.raw.destroyed || socket.destroyed) return reply.send();
    readers.add(socket);
    reply.raw.once("close", () => this.#leave(body, socket));
    let next = 0;
    const stream = new Readable({
      highWaterMark: 1,
      read: () => {
        // This tells the budget that the client still reads.
        this.#budget.giveBack(socket, 0);
        stream.push(pieces[next++] ?? null);
      },
    });
    return reply.header("content-length", bytes).send(stream);
  }

  #leave({ bytes, readers }: Body, socket: Socket): void {
    const [payer] = readers;
    readers.delete(socket);
    if (payer !== socket) return;
    this.#budget.giveBack(socket, bytes);
    for (const heir of readers) {
      if (!heir.destroyed && this.#budget.take(heir, bytes) === undefined) return;
      readers.delete(heir);
      heir.destroy();
    }
  }

  #keep(key: string | undefined, body: Body): Body {
    if (key === undefined || body.bytes > KEPT_BYTES_MAX) return body;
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
