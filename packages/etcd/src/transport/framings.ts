/** Where messages end: in gRPC after their length, in the gateway after their last brace. */
import { Status } from "../calls/status.ts";
import type { Framing } from "./request-reader.ts";

/** A flag for compression, and the length. */
export const PREFIX_BYTES = 5;

type Pushed = ReturnType<Framing["push"]>;

export class GrpcFraming implements Framing {
  readonly #bytesMax: number;
  #pieces: Buffer[] = [];
  #arrived = 0;
  /** Undefined while the prefix is arriving. */
  #length: number | undefined;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get expectedBytes(): number {
    return this.#length ?? this.#arrived;
  }

  push(chunk: Buffer): Pushed {
    const wanted = this.#length ?? PREFIX_BYTES;
    const taken = Math.min(chunk.length, wanted - this.#arrived);
    this.#pieces.push(chunk.subarray(0, taken));
    this.#arrived += taken;
    if (this.#arrived < wanted) return { taken, message: undefined };
    const whole = taken === wanted ? chunk.subarray(0, taken) : Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#arrived = 0;
    if (this.#length !== undefined) {
      this.#length = undefined;
      return { taken, message: whole };
    }
    const length = this.#lengthIn(whole);
    if (length === 0) return { taken, message: Buffer.alloc(0) };
    this.#length = length;
    return { taken, message: undefined };
  }

  #lengthIn(prefix: Buffer): number {
    if (prefix[0] !== 0)
      throw new Status("unimplemented", "caucus: compressed messages are not read; turn it off");
    const length = prefix.readUInt32BE(1);
    if (length <= this.#bytesMax) return length;
    const message = `grpc: received message larger than max (${length} vs. ${this.#bytesMax})`;
    throw new Status("resourceExhausted", message);
  }
}

/** As deep as the deepest transaction. */
const JSON_DEPTH_MAX = 110;
/** Parsing takes time for each value, however short it is. */
const JSON_VALUES_MAX = 20_000;

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = [0x7b, 0x7d, 0x5b, 0x5d];

/** JSON objects, one after the other. Whether one is well-formed is for the parser to say. */
export class JsonFraming implements Framing {
  readonly #bytesMax: number;
  #pieces: Buffer[] = [];
  #arrived = 0;
  #depth = 0;
  #values = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get expectedBytes(): number {
    return this.#arrived;
  }

  push(chunk: Buffer): Pushed {
    const start = this.#depth > 0 ? 0 : chunk.findIndex((byte) => byte > 0x20);
    if (start < 0) return { taken: chunk.length, message: undefined };
    if (this.#depth === 0 && chunk[start] !== OPEN_BRACE) throw invalid("be a JSON object");
    let taken = start;
    do this.#scan(chunk[taken++] as number);
    while (this.#depth > 0 && taken < chunk.length);
    this.#pieces.push(chunk.subarray(start, taken));
    this.#arrived += taken - start;
    if (this.#arrived > this.#bytesMax) {
      const message = `caucus: a request must have at most ${this.#bytesMax} bytes of JSON`;
      throw new Status("resourceExhausted", message);
    }
    if (this.#depth > 0) return { taken, message: undefined };
    const message = Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#arrived = 0;
    this.#values = 0;
    return { taken, message };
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
