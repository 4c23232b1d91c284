import type { Socket } from "node:net";
import { closingFrame, FrameProgress } from "./frame-progress.ts";

/** The closing code of a server that goes away (RFC 6455, section 7.4.1). */
const GOING_AWAY = 1_001;
/** How long a client has for what it must still read before it is cut off, in ms. */
const CLOSING_MS_MAX = 5_000;

/**
 * H85: joins the WebSocket of a client with that of a member, both of which have completed their
 * handshake. Bytes pass unchanged and only as fast as they are read, so this keeps no messages, and
 * each side sees the pings and the closing code of the other.
 */
export class SocketTunnel {
  readonly #client: Socket;
  readonly #member: Socket;
  readonly #progress = new FrameProgress();
  #farewell: Buffer | undefined;

  constructor(client: Socket, member: Socket) {
    this.#client = client;
    this.#member = member;
    for (const socket of [client, member]) {
      // Pings find out whether the other side is still there.
      socket.setTimeout(0).setNoDelay(true);
      // What matters is that the socket closes after an error.
      socket.on("error", () => {});
    }
    client.pipe(member);
    client.on("drain", () => member.resume());
    client.once("close", () => member.destroy());
    member.on("data", (bytes: Buffer) => this.#pass(bytes));
    member.once("close", () => {
      this.close("the member behind this node is gone");
      this.#end();
    });
  }

  /** Closes the client's side, after the frame that is on its way. */
  close(reason: string): void {
    if (this.#farewell !== undefined || this.#client.destroyed) return;
    this.#farewell = closingFrame(GOING_AWAY, reason);
    const timer = setTimeout(() => this.#client.destroy(), CLOSING_MS_MAX);
    this.#client.once("close", () => clearTimeout(timer));
    if (this.#mayEnd) this.#end();
  }

  get #mayEnd(): boolean {
    return this.#farewell !== undefined && this.#progress.isBetweenFrames;
  }

  #pass(bytes: Buffer): void {
    if (!this.#client.writable) return;
    let at = 0;
    do at += this.#progress.pass(bytes.subarray(at));
    while (at < bytes.length && !this.#mayEnd);
    if (!this.#client.write(bytes.subarray(0, at))) this.#member.pause();
    if (this.#mayEnd) this.#end();
  }

  /** A client that has got only a part of a frame sees that its connection broke. */
  #end(): void {
    if (!this.#client.writable) return;
    const { hasClosed, isBetweenFrames } = this.#progress;
    if (isBetweenFrames && !hasClosed) this.#client.write(this.#farewell ?? "");
    this.#client.end();
    // Its answer to the closing frame must be read, or the connection would be reset.
    this.#client.unpipe(this.#member).resume();
    this.#member.destroy();
  }
}
