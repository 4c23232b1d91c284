/** Where the gateway's messages end: after their last brace. */
import type { Readable } from "node:stream";
import { Status } from "../calls/status.ts";
import type { MessageSource } from "./request-reader.ts";

const NOTHING: Buffer = Buffer.alloc(0);

/** The bytes of a message so far. They are copied, because many tiny pieces would cost far more. */
class Arrived {
  #buffer = NOTHING;
  length = 0;

  add(bytes: Buffer): void {
    const length = this.length + bytes.length;
    if (this.length === 0) this.#buffer = bytes;
    else {
      if (length > this.#buffer.length) {
        const larger = Buffer.allocUnsafe(2 * length);
        this.#buffer.copy(larger, 0, 0, this.length);
        this.#buffer = larger;
      }
      bytes.copy(this.#buffer, this.length);
    }
    this.length = length;
  }

  take(): Buffer {
    const whole = this.#buffer.subarray(0, this.length);
    this.#buffer = NOTHING;
    this.length = 0;
    return whole;
  }
}

/** As deep as the deepest transaction. */
const JSON_DEPTH_MAX = 110;
/** Parsing takes time for each value, however short it is. */
const JSON_VALUES_MAX = 20_000;

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = [0x7b, 0x7d, 0x5b, 0x5d];

/** JSON objects, one after the other. Whether one is well-formed is for the parser to say. */
export class GatewayMessages implements MessageSource {
  isOver = false;
  readonly #body: Readable;
  /** What has arrived and is not read yet. While there is more than one, the body is paused. */
  readonly #chunks: Buffer[] = [];
  readonly #bytesMax: number;
  readonly #announced: number;
  readonly #arrived = new Arrived();
  #depth = 0;
  #values = 0;
  #isInString = false;
  #isEscaped = false;
  #isClosed = false;

  /** `announced`: the length of the body, or 0. */
  constructor(body: Readable, bytesMax: number, announced: number, wake: () => void) {
    this.#body = body;
    this.#bytesMax = bytesMax;
    this.#announced = Math.min(announced, bytesMax);
    body.on("data", (chunk: Buffer) => {
      if (this.#isClosed) return;
      if (this.#chunks.push(chunk) > 1) body.pause();
      wake();
    });
    body.on("end", () => {
      this.isOver = true;
      wake();
    });
  }

  get expectedBytes(): number {
    const { length } = this.#arrived;
    return length > 0 ? Math.max(length, this.#announced) : 0;
  }

  get roomBytes(): number {
    return this.#announced || this.#bytesMax;
  }

  advance(): boolean {
    const chunk = this.#chunks.shift();
    if (chunk === undefined) {
      this.#body.resume();
      return false;
    }
    const taken = this.#push(chunk);
    if (taken < chunk.length) this.#chunks.unshift(chunk.subarray(taken));
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.#chunks.length = 0;
    this.#body.resume();
  }

  /** Takes bytes from the front of `chunk`, up to the end of a message at most. Returns how many. */
  #push(chunk: Buffer): number {
    const start = this.#depth > 0 ? 0 : chunk.findIndex((byte) => byte > 0x20);
    if (start < 0) return chunk.length;
    if (this.#depth === 0 && chunk[start] !== OPEN_BRACE) throw invalid("be a JSON object");
    let taken = start;
    do this.#scan(chunk[taken++] as number);
    while (this.#depth > 0 && taken < chunk.length);
    this.#arrived.add(chunk.subarray(start, taken));
    if (this.#arrived.length > this.#bytesMax) {
      const message = `caucus: a request must have at most ${this.#bytesMax} bytes of JSON`;
      throw new Status("resourceExhausted", message);
    }
    return taken;
  }

  take(): Buffer | undefined {
    if (this.#depth > 0 || this.#arrived.length === 0) return undefined;
    this.#values = 0;
    return this.#arrived.take();
  }

  #scan(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === QUOTE) this.#isInString = !this.#isInString;
    else if (this.#isInString) this.#isEscaped = byte === BACKSLASH;
    else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) this.#depth--;
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
      if (++this.#depth > JSON_DEPTH_MAX) throw invalid(`be at most ${JSON_DEPTH_MAX} levels deep`);
    } else if (byte === COMMA && ++this.#values > JSON_VALUES_MAX) {
      throw invalid(`have at most ${JSON_VALUES_MAX} values`);
    }
  }
}

function invalid(what: string): Status {
  return new Status("invalidArgument", `caucus: a request must ${what}`);
}
