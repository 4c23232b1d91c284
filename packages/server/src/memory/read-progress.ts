/**
 * H29: whether a client still reads. A node sees only what the system accepts, and Linux accepts more only
 * once a third of its send buffer is free: on a fast network, 1.4 MB at a time. Proxies, agents and the
 * windows of HTTP/2 move in such steps too. So a client gets time to read what has been accepted.
 */

/** Less is no progress, so that pings and single bytes don't keep a connection's memory. */
const STEP_BYTES_MIN: number = 16 * 1_024;
const BYTES_PER_MS: number = (32 * 1_024) / 1_000;
/** Enough for a step of Linux at that rate, and less than others wait for memory. */
const READING_MS_MAX = 45_000;

/** The way to one client: its socket, or its stream on the connection of an agent. */
export interface Channel {
  readonly destroyed: boolean;
  readonly remoteAddress?: string | undefined;
  /** How much of its output the client has taken. A socket is asked in another way. */
  readonly flushedBytes?: number;
  /** How much of its output waits for the client. Likewise. */
  readonly writableLength?: number;
  destroy(): unknown;
  once(event: "close", listener: () => void): unknown;
}

const queues = new WeakMap<Channel, { readonly hasUnsent: boolean }>();

/** For a protocol that queues output above its socket, as HTTP/2 does while a window is closed. */
export function followQueue(socket: Channel, queue: { readonly hasUnsent: boolean }): void {
  queues.set(socket, queue);
}

export class ReadProgress {
  readonly #channel: Channel;
  #flushed = 0;
  #readingUntilMs: number = Number.NEGATIVE_INFINITY;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Returns whether the system has accepted a further step. */
  look(nowMs: number): boolean {
    const bytes = flushedBytes(this.#channel) - this.#flushed;
    if (bytes < STEP_BYTES_MIN) return false;
    this.#flushed += bytes;
    const untilMs = Math.max(nowMs, this.#readingUntilMs) + bytes / BYTES_PER_MS;
    this.#readingUntilMs = Math.min(untilMs, nowMs + READING_MS_MAX);
    return true;
  }

  /** Like `look`. A client that has taken everything keeps up too, however long this node takes for the next part. */
  keepsUp(nowMs: number): boolean {
    const channel = this.#channel;
    const hasAll = unsentBytes(channel) === 0 && queues.get(channel)?.hasUnsent !== true;
    return this.look(nowMs) || hasAll;
  }

  /** Whether a slow client may still be busy with what had been accepted at the last look. */
  mayBeReading(nowMs: number): boolean {
    return nowMs < this.#readingUntilMs;
  }
}

/** Node has no public way to see how far a write has got, or to reach the socket below TLS. */
interface Layered {
  readonly _parent?: Layered | null;
  readonly _handle?: { readonly bytesWritten: number; readonly writeQueueSize: number } | null;
}

function handleOf(socket: Channel): Layered["_handle"] {
  return ((socket as Layered)._parent ?? (socket as Layered))._handle;
}

/** A socket's `writableLength` also has writes that are corked, or that TLS reports only in the next turn. */
export function unsentBytes(socket: Channel): number | undefined {
  return handleOf(socket)?.writeQueueSize ?? socket.writableLength;
}

function flushedBytes(socket: Channel): number {
  const handle = handleOf(socket);
  return handle ? handle.bytesWritten - handle.writeQueueSize : (socket.flushedBytes ?? 0);
}
