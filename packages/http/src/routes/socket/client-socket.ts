import type { SocketAcquireBody, SocketRequest, SocketWatchBody } from "@caucus/api";
import { assertNever, BoundedQueue, CaucusError } from "@caucus/base";
import { type ClaimResult, onKeys, TO_HAVE_LEASES } from "@caucus/node";
import {
  isDismissal,
  ReadProgress,
  type RouteKind,
  type Server,
  SMALL_MESSAGE_BYTES,
  type WatchOutlet,
  type WatchStream,
} from "@caucus/server";
import { problemOfThrown, quote } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import { requireCluster } from "../../hooks/cluster-header.ts";
import { CLOSE_CODES, closeWith, type WebSocket } from "../../websockets/accept-websockets.ts";
import { Heartbeat } from "../../websockets/heartbeat.ts";
import { acquireOf, claimBody } from "../locks/claim-body.ts";
import { watchOf } from "../watch/watch-input.ts";
import { nameOfEnd, textOfEnd, textOfMessage } from "../watch/watch-text.ts";
import { LeaseRenewals } from "./lease-renewals.ts";
import { Outbox } from "./outbox.ts";
import { idIn, readMessage } from "./read-message.ts";

/** The most watches on one connection. Each wait for a lock counts as one. */
const WATCHES_MAX = 1_000;

/**
 * The most messages that have been read and wait for their turn. The socket is not read meanwhile,
 * so they all come from one chunk of 64 KiB, and only meaningless ones are short enough to be more.
 */
const ARRIVED_MAX = 2_000;

/** A client is cut off when this many of its messages in a row have been refused. */
const REFUSED_IN_A_ROW_MAX = 100;

const KINDS = new Map<unknown, RouteKind>()
  .set("watch", "stream")
  .set("acquire", "wait")
  .set("renew", "renewal");

export interface ClientSocketServices {
  readonly server: Server;
  /** Interval between pings. */
  readonly pingMs: number;
}

/**
 * H54: one client of `/api/socket`, with its watches, its leases and its waits for locks. Its messages
 * are handled one after the other, each when it is its turn, like a request.
 */
export class ClientSocket {
  readonly #services: ClientSocketServices;
  readonly #socket: WebSocket;
  readonly #upgrade: FastifyRequest;
  readonly #outbox: Outbox;
  readonly #heartbeat: Heartbeat;
  readonly #renewals: LeaseRenewals;
  readonly #watches = new Map<string, WatchStream>();
  readonly #waits = new Map<string, AbortController>();
  readonly #arrived = new BoundedQueue<Buffer>(ARRIVED_MAX);
  #isHandling = false;
  #refusedInARow = 0;

  constructor(socket: WebSocket, upgrade: FastifyRequest, services: ClientSocketServices) {
    this.#services = services;
    this.#socket = socket;
    this.#upgrade = upgrade;
    this.#outbox = new Outbox(socket, upgrade.raw.socket);
    const heartbeat = new Heartbeat(socket);
    const progress = new ReadProgress(upgrade.raw.socket);
    const timer = setInterval(() => {
      // A ping waits behind all that the client has not read, which can take longer than it has to answer.
      const nowMs = performance.now();
      progress.look(nowMs);
      if (progress.mayBeReading(nowMs + services.pingMs)) heartbeat.heard();
      heartbeat.beat();
    }, services.pingMs);
    this.#heartbeat = heartbeat;
    this.#renewals = new LeaseRenewals(upgrade.caller.leases);
    socket.on("message", (data, isBinary) => {
      if (isBinary) this.close(CLOSE_CODES.refused, "messages must be text, not binary");
      else if (this.#arrived.push(data as Buffer)) void this.#handleAll();
      else this.close(CLOSE_CODES.refused, `more than ${ARRIVED_MAX} messages came at once`);
    });
    socket.on("pong", () => heartbeat.heard());
    socket.on("close", () => {
      clearInterval(timer);
      this.#endAll();
    });
    upgrade.context.onEnd((error) => {
      if (!isDismissal(error)) this.#tellError(null, error);
      this.#endAll();
      closeWith(socket, error);
    });
  }

  get #isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  close(code: number, reason: string): void {
    this.#endAll();
    this.#socket.close(code, reason);
  }

  /** Tells the client why it can't be served now, and closes. */
  turnAway(reason: Error): void {
    this.#refuse(null, reason);
    this.close(CLOSE_CODES.tryLater, "this node can't serve you now, try again later");
  }

  #endAll(): void {
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    for (const wait of this.#waits.values()) wait.abort();
  }

  async #handleAll(): Promise<void> {
    if (this.#isHandling) return;
    this.#isHandling = true;
    this.#socket.pause();
    for (let next = this.#arrived.shift(); next !== undefined; next = this.#arrived.shift()) {
      await this.#handle(next);
      await this.#outbox.relieved();
    }
    this.#isHandling = false;
    this.#socket.resume();
  }

  async #handle(data: Buffer): Promise<void> {
    if (!this.#isOpen) return;
    const { server } = this.#services;
    const { context } = this.#upgrade;
    let message: unknown;
    let isError = false;
    context.key = undefined;
    try {
      await server.config.slices.callFor(context, "ordinary", () => {
        // A watch that is opened now would never be closed.
        if (!this.#isOpen) return;
        message = parse(data);
        if (message === undefined) return this.close(CLOSE_CODES.refused, "messages must be JSON");
        const kind = KINDS.get(Object(message).kind);
        const throttled = server.admission.admitMessage(context, kind ?? "plain");
        if (throttled === undefined) return this.#serve(readMessage(message, this.#upgrade));
        // H241: this refusal never closes the connection, which may renew leases too.
        isError = true;
        return this.#tellError(idIn(message), throttled);
      });
      this.#refusedInARow = 0;
    } catch (thrown) {
      isError = true;
      this.#refuse(idIn(message), thrown);
    }
    context.receivedBytes = data.length;
    server.admission.traffic.count(context, 0, isError);
  }

  #tellError(id: string | null, thrown: unknown): void {
    const { code, detail, reason } = problemOfThrown(thrown, 0);
    if (code === "internal")
      this.#services.server.config.logger.error("a message failed", { reason: detail });
    this.#outbox.answer({ kind: "error", id, code, reason, detail });
  }

  #refuse(id: string | null, thrown: unknown): void {
    this.#tellError(id, thrown);
    this.#refusedInARow += 1;
    if (this.#refusedInARow < REFUSED_IN_A_ROW_MAX) return;
    const reason = `${REFUSED_IN_A_ROW_MAX} messages in a row were refused`;
    this.close(CLOSE_CODES.refused, reason);
  }

  async #serve(request: SocketRequest): Promise<void> {
    switch (request.kind) {
      case "watch":
        await this.#open(request);
        break;
      case "acquire":
        this.#acquire(request);
        break;
      case "cancel":
        this.#cancel(request.id);
        break;
      case "mark":
        this.#watchOf(request.id).watch.mark();
        break;
      case "renew":
        // Otherwise whoever may have no lease would get a thousand refusals for one message.
        await this.#upgrade.caller.require([TO_HAVE_LEASES]);
        void this.#renewals.renew(request.leases).then((leases) => {
          this.#outbox.answer({ kind: "renewed", leases });
        });
        break;
      default:
        assertNever(request);
    }
  }

  #cancel(id: string): void {
    // A wait answers when it has ended, because it may have got the lock just now.
    this.#waits.get(id)?.abort();
    if (this.#waits.has(id)) return;
    this.#watchOf(id).close();
    this.#watches.delete(id);
    this.#outbox.answer({ kind: "canceled", id });
  }

  #watchOf(id: string): WatchStream {
    const watch = this.#watches.get(id);
    if (watch !== undefined) return watch;
    throw new CaucusError("not_found", `there is no watch with the id ${quote(id)}`);
  }

  #admit(id: string, cluster: string | undefined): void {
    requireCluster(this.#services.server.config.service, cluster);
    if (this.#watches.has(id) || this.#waits.has(id)) {
      throw new CaucusError("conflict", `the id ${quote(id)} is in use on this connection`);
    }
    if (this.#watches.size + this.#waits.size >= WATCHES_MAX) {
      throw CaucusError.overloaded(`one connection can have at most ${WATCHES_MAX} watches`);
    }
  }

  #acquire({ cluster, id, ...fields }: SocketAcquireBody): void {
    this.#admit(id, cluster);
    const command = acquireOf(fields, true);
    this.#upgrade.context.key = command.lock;
    const gone = new AbortController();
    this.#waits.set(id, gone);
    const tell = (kind: "queued" | "acquired", claim: ClaimResult): void =>
      this.#outbox.answer({ kind, id, ...claimBody(command, claim) });
    const queued = (claim: ClaimResult): void => {
      if (!gone.signal.aborted && !this.#outbox.isBusy) tell("queued", claim);
    };
    const failed = (thrown: unknown): void => {
      if (CaucusError.from(thrown).code !== "aborted") this.#tellError(id, thrown);
      else this.#outbox.answer({ kind: "canceled", id });
    };
    this.#services.server.locks
      .acquire({ caller: this.#upgrade.caller, command, gone: gone.signal, queued })
      .finally(() => this.#waits.delete(id))
      .then((claim) => tell("acquired", claim), failed);
  }

  async #open({ cluster, id, ...fields }: SocketWatchBody): Promise<void> {
    this.#admit(id, cluster);
    let stream: WatchStream;
    try {
      const [{ caller, raw }, wanted] = [this.#upgrade, watchOf(fields)];
      this.#upgrade.context.key = wanted.range.from;
      await caller.require([onKeys("read", wanted.range)]);
      if (!this.#isOpen) return;
      stream = this.#services.server.watch(caller, wanted, raw.socket, this.#outletOf(id));
    } catch (thrown) {
      const { detail, status } = problemOfThrown(thrown, 0);
      if (status < 500) throw thrown;
      // H52: the same as if the watch had ended later.
      this.#outbox.answer({ kind: "unavailable", id, reason: detail });
      return;
    }
    this.#watches.set(id, stream);
    this.#outbox.answer({ kind: "opened", id, revision: stream.watch.position ?? null });
    // The first mark tells the client that it is up to date.
    stream.watch.mark();
  }

  #outletOf(id: string): WatchOutlet {
    const outbox = this.#outbox;
    return {
      context: this.#upgrade.context,
      isBusy: () => outbox.isBusy,
      encode: encodeData,
      send: ({ kind }, data, taken) =>
        outbox.tell({ kind, id }, data, () => {
          // A client that is busy with large messages may see a ping late.
          if (data.length > SMALL_MESSAGE_BYTES) this.#heartbeat.heard();
          taken?.();
        }),
      sendJoined: ({ pieces }, taken) => outbox.tellEach({ kind: "events", id }, pieces, taken),
      end: (reason) => {
        outbox.tell({ kind: nameOfEnd(reason), id }, textOfEnd(reason).data, () => {});
        this.#watches.delete(id);
      },
    };
  }
}

const encodeData: WatchOutlet["encode"] = (message) => textOfMessage(message).data;

/** Returns undefined if it is no JSON. */
function parse(data: Buffer): unknown {
  try {
    return JSON.parse(data.toString("utf8"));
  } catch {
    return undefined;
  }
}
