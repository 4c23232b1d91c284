import { fieldOf, parseJson } from "../answers/json.ts";
import { refuseProxy } from "./loopback.ts";
import type { Subscription, Transport } from "./transport.ts";

/**
 * The transport of browsers: `fetch`, and one WebSocket for all subscriptions at a node, because they
 * open only six HTTP/1.1 connections to a host. They may repeat a request by themselves, and don't tell
 * why one has failed, so only writes within a session are safe from happening twice.
 */
export function webTransport(): Transport {
  const sockets = new Map<string, SharedSocket>();
  return {
    async send({ body = null, isDownload, url, ...request }) {
      if ("authorization" in request.headers || url.includes("/api/auth/")) refuseProxy(url);
      const response = await fetch(url, { ...request, body });
      const header = (name: string): string | undefined => response.headers.get(name) ?? undefined;
      const { status } = response;
      if (isDownload && status === 200)
        return { status, header, text: "", bytes: response.body ?? undefined };
      return { status, header, text: await response.text() };
    },
    subscribe(endpoint, subscription, signal, token) {
      if (token !== undefined) refuseProxy(endpoint);
      const known = sockets.get(endpoint);
      const socket = known?.isUsableWith(token) ? known : new SharedSocket(endpoint, token);
      sockets.set(endpoint, socket);
      return socket.subscribe(subscription, signal);
    },
  };
}

/** A page can set no header of a WebSocket but this one. URLs would end up in logs. */
function protocolsOf(token: string | undefined): string[] {
  if (token === undefined) return [];
  const base64url = btoa(token).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  return ["caucus.v1", `caucus.bearer.${base64url}`];
}

/**
 * A page can't slow a WebSocket down. So a subscription ends when this many characters wait for its
 * reader, who subscribes again after reading them.
 */
const UNREAD_MAX = 4 * 1_024 * 1_024;

/** As many as a node takes on one connection. */
const CHANNELS_MAX = 1_000;

/** After these messages, the node has forgotten the subscription. */
const LAST_KINDS: readonly unknown[] = ["acquired", "compacted", "error", "unavailable"];

interface Channel {
  /** The message that opens it. */
  readonly opening: string;
  unread: unknown[];
  unreadCharacters: number;
  wake: () => void;
}

/** One WebSocket to `/api/socket` of a node. It closes with its last subscription. */
class SharedSocket {
  readonly #socket: WebSocket;
  readonly #token: string | undefined;
  readonly #channels = new Map<string, Channel>();
  #lastId = 0;
  #isUsable = true;

  constructor(endpoint: string, token: string | undefined) {
    const socket = new WebSocket(
      `${endpoint.replace(/^http/, "ws")}/api/socket`,
      protocolsOf(token),
    );
    this.#token = token;
    this.#socket = socket;
    socket.onopen = () => {
      for (const { opening } of this.#channels.values()) socket.send(opening);
    };
    socket.onmessage = ({ data }) => this.#receive(String(data));
    socket.onerror = () => this.#fail("the WebSocket has failed");
    socket.onclose = ({ code, reason }) => this.#fail(`the WebSocket closed: ${reason || code}`);
  }

  /** Whether new subscriptions may use it. */
  isUsableWith(token: string | undefined): boolean {
    return this.#isUsable && this.#token === token && this.#channels.size < CHANNELS_MAX;
  }

  subscribe(subscription: Subscription, signal: AbortSignal): AsyncIterable<unknown> {
    const id = String(++this.#lastId);
    const opening = JSON.stringify({ ...subscription, id });
    const channel: Channel = { opening, unread: [], unreadCharacters: 0, wake: () => {} };
    this.#channels.set(id, channel);
    this.#send(opening);
    signal.addEventListener("abort", () => {
      // Silence may be the only sign of a broken connection.
      if (fieldOf(signal.reason, "code") === "timeout") this.#isUsable = false;
      this.#cancel(id);
    });
    return this.#read(id, channel);
  }

  async *#read(id: string, channel: Channel): AsyncGenerator<unknown> {
    while (this.#channels.has(id) || channel.unread.length > 0) {
      if (channel.unread.length === 0) {
        await new Promise<void>((resolve) => {
          channel.wake = resolve;
        });
      }
      channel.unreadCharacters = 0;
      yield* channel.unread.splice(0);
    }
  }

  #receive(text: string): void {
    const message = parseJson(text);
    const id = String(fieldOf(message, "id"));
    const channel = this.#channels.get(id);
    if (channel === undefined) return;
    if (channel.unreadCharacters > UNREAD_MAX) {
      this.#cancel(id);
      return;
    }
    channel.unread.push(message);
    channel.unreadCharacters += text.length;
    channel.wake();
    if (LAST_KINDS.includes(fieldOf(message, "kind"))) this.#forget(id);
  }

  #fail(reason: string): void {
    for (const [id, { unread }] of this.#channels) {
      unread.push({ kind: "unavailable", reason });
      this.#forget(id);
    }
  }

  #cancel(id: string): void {
    if (!this.#channels.has(id)) return;
    this.#send(JSON.stringify({ kind: "cancel", id }));
    this.#forget(id);
  }

  #forget(id: string): void {
    this.#channels.get(id)?.wake();
    this.#channels.delete(id);
    if (this.#channels.size > 0) return;
    this.#isUsable = false;
    this.#socket.close();
  }

  #send(text: string): void {
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(text);
  }
}
