/**
 * H39: a client may close its sending side after its request, as `nc` and many health checkers do. To
 * the server, that looks exactly like a client that has gone. Only bytes tell them apart: the system
 * of one that has gone resets the connection. So an answer that takes long gets its first bytes ahead
 * of time, which is possible because all answers begin alike.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { isEventStream } from "@caucus/agent";

const BEGINNING = "HTTP/1.1 ";

/**
 * Unless a request asks to wait, its answer has this long to come in one piece, in ms. Simple health
 * checkers read only once.
 */
const PATIENCE_MS = 500;

/** A stream of events has this long for its first messages, in ms. */
const FIRST_EVENTS_MS = 100;

/** The pauses between two looks at a connection double from the first to the longest; in ms. */
const LOOK_MS_MIN = 5;
const LOOK_MS_MAX = 500;

/** No request waits for longer than this, in ms. Looking would keep a dead connection from idling. */
const LOOKING_MS_MAX = 65_000;

/** Lets the requests of a connection be answered although its client has sent its last byte. */
export function allowHalfClose(server: Server): void {
  // Node.js has always had this switch, but does not declare it.
  Object.assign(server, { httpAllowHalfOpen: true });
  server.on("connection", (socket: Socket) => socket.once("end", () => follow(socket)));
}

function follow(socket: Socket): void {
  const first = answerOn(socket);
  if (first === undefined) return;
  // H74: the client has seen its stream begin, and leaves.
  if (sendsEvents(first)) {
    socket.destroySoon();
    return;
  }
  const probe = new Probe(socket);
  const sinceMs = performance.now();
  const patienceMs = /[?&]wait=/.test(first.req.url ?? "") ? 0 : PATIENCE_MS;
  let timer: NodeJS.Timeout | undefined;
  const look = (pauseMs: number): void => {
    const answer = answerOn(socket);
    const ageMs = performance.now() - sinceMs;
    if (answer === undefined || !socket.writable || ageMs > LOOKING_MS_MAX) return;
    if (sendsEvents(answer) && ageMs >= FIRST_EVENTS_MS) socket.destroySoon();
    else if (!answer.headersSent && ageMs >= patienceMs) probe.send(ageMs);
    timer = setTimeout(look, pauseMs, Math.min(2 * pauseMs, LOOK_MS_MAX));
  };
  socket.once("close", () => clearTimeout(timer));
  look(LOOK_MS_MIN);
}

/** The answer whose turn it is; undefined if there is none, and on a WebSocket. */
function answerOn(socket: Socket): ServerResponse | undefined {
  const answer = (socket as { _httpMessage?: ServerResponse | null })._httpMessage ?? undefined;
  const isUpgrade = (answer?.req as { upgrade?: boolean } | undefined)?.upgrade === true;
  return isUpgrade ? undefined : answer;
}

function sendsEvents(answer: ServerResponse): boolean {
  return answer.headersSent && isEventStream(answer.getHeader("content-type"));
}

/** Sends the beginning of the next answer byte by byte, and leaves those bytes out when it comes. */
class Probe {
  readonly #write: Socket["write"];
  #ahead = 0;

  constructor(socket: Socket) {
    const write = socket.write.bind(socket) as (...parts: unknown[]) => boolean;
    this.#write = write;
    socket.write = (data: string | Uint8Array, ...rest: unknown[]): boolean => {
      const sent = Math.min(this.#ahead, data.length);
      this.#ahead -= sent;
      return write(typeof data === "string" ? data.slice(sent) : data.subarray(sent), ...rest);
    };
  }

  /**
   * A client can also go later, and again without a word, so the bytes are spread over a minute. The
   * empty writes in between fail once the connection is reset, which closes the socket.
   */
  send(ageMs: number): void {
    const isDue = this.#ahead === 0 || ageMs >= 500 * 2 ** this.#ahead;
    const byte = isDue ? BEGINNING.charAt(this.#ahead) : "";
    this.#ahead += byte.length;
    this.#write(byte);
  }
}
