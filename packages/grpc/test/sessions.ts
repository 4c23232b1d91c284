/** Sessions without sockets, fed by each other or with raw frames. */
import { Session, type SessionOptions } from "../src/core/session.ts";
import type { CallStream } from "../src/index.ts";
import { SETTINGS } from "../src/wire/frames.ts";
import { echo, headOf, type Outcome, outcomeOf } from "./loopback.ts";
import { frame, framesIn, HELLO, type RawFrame } from "./raw-frames.ts";

function receive(session: Session, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; ) at += session.receive(bytes.subarray(at), Infinity).bytes;
}

function take(session: Session): Buffer {
  const output = Buffer.concat(session.takeOutput(Infinity));
  session.tell();
  return output;
}

/** Returns the frames with which the session answers. */
export function feed(session: Session, ...parts: Uint8Array[]): RawFrame[] {
  receive(session, Buffer.concat(parts));
  return framesIn(take(session));
}

/** A session that has been greeted. Without `accept`, it is a client. */
export function greeted(options: SessionOptions): Session {
  const session = new Session(options, () => {});
  feed(session, options.accept === undefined ? frame(SETTINGS, 0, 0) : HELLO);
  return session;
}

export class Pair {
  readonly client: Session;
  readonly server: Session;

  constructor(ofServer: SessionOptions = {}, ofClient: SessionOptions = {}) {
    this.server = new Session({ accept: echo, ...ofServer }, () => {});
    this.client = new Session(ofClient, () => {});
    this.settle();
  }

  toServer(): void {
    receive(this.server, take(this.client));
  }

  settle(): void {
    do {
      this.toServer();
      receive(this.client, take(this.server));
    } while (this.client.hasOutput || this.server.hasOutput);
    this.client.tell();
  }

  open(path: string, ...messages: Uint8Array[]): { stream: CallStream; outcome: Outcome } {
    const stream = this.client.open(headOf(path)) as CallStream;
    const outcome = outcomeOf(stream);
    for (const message of messages) stream.send([message]);
    return { stream, outcome };
  }

  call(path: string, ...messages: Uint8Array[]): Outcome {
    const { outcome, stream } = this.open(path, ...messages);
    stream.finish();
    this.settle();
    return outcome;
  }
}
