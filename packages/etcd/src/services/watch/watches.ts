/** The watches on one stream of a client. */

import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, Semaphore } from "@caucus/base";
import { compareBytes, oldestSafeRevision, rangeOf } from "@caucus/kv";
import { onKeys, type WatchEnd, type WatchMessage, type WatchRequest } from "@caucus/node";
import type { WatchOutlet } from "@caucus/server";
import {
  type CallContext,
  duplex,
  encode,
  type Method,
  PACE_MS,
  pace,
} from "../../calls/method.ts";
import { endOfStream, etcdError, Status, statusOf } from "../../calls/status.ts";
import {
  Watch,
  type WatchCreateRequest,
  WatchCreateRequest_FilterType,
  WatchRequestSchema,
  WatchResponseSchema,
} from "../../generated/rpc_pb.ts";
import { positive, selectionOf } from "../keys.ts";
import type { ServiceParts } from "../service-parts.ts";
import { ClosingWatches } from "./closing-watches.ts";
import { encodeEvents } from "./event-writer.ts";
import { Progress } from "./progress.ts";
import { JOINED_BYTES_MAX, type OpenWatch, WatchWriter } from "./watch-writer.ts";

/** The id of an answer that is about no single watch. */
const NO_WATCH = -1n;

/** The part of `patienceMs` for which a further watch waits for memory. */
const WAITING_SHARE = 1 / 6;

const NOTHING: Buffer = Buffer.alloc(0);
const FIRST_KEY: Uint8Array = Uint8Array.of(0);
const TOO_LARGE = `caucus: the events of one revision have more than ${JOINED_BYTES_MAX} bytes; watch with fragment`;

export function watchMethod(parts: ServiceParts): Method {
  const joining = new Semaphore<OpenWatch>(1);
  const closing = new ClosingWatches(parts.server.config.slices);
  return duplex(
    Watch.method.watch,
    { paths: ["watch"], access: "credential", kind: "stream" },
    (call) => new Watches(parts, call, joining, closing).serve(),
  );
}

class Watches {
  readonly #parts: ServiceParts;
  readonly #call: CallContext;
  readonly #writer: WatchWriter;
  readonly #watches = new Map<bigint, OpenWatch>();
  readonly #progress: Progress;
  readonly #closing: ClosingWatches;
  #nextId = 0n;
  #hasLastRequest = false;

  constructor(
    parts: ServiceParts,
    call: CallContext,
    joining: Semaphore<OpenWatch>,
    closing: ClosingWatches,
  ) {
    const { member } = parts;
    const writer = new WatchWriter(parts, call, joining);
    this.#parts = parts;
    this.#call = call;
    this.#writer = writer;
    this.#closing = closing;
    this.#progress = new Progress({
      writer,
      watches: this.#watches,
      latest: () => member.status().revision,
      answer: (revision) => writer.send({ header: member.header(revision), watchId: NO_WATCH }),
    });
  }

  /** Resolves when the stream has ended. Watches go on after the last request. */
  async serve(): Promise<void> {
    const { context, exchange } = this.#call;
    const closed = new Promise<void>((resolve) => context.onClose(resolve));
    context.onClose(() => {
      this.#progress.close();
      this.#closing.add(this.#watches.values(), (watch) => this.#remove(watch));
    });
    context.beforeDismissal(() => this.#tellProgress());
    for (;;) {
      const request = (await exchange.read(WatchRequestSchema))?.requestUnion;
      if (request === undefined) break;
      context.key = request.case === "createRequest" ? request.value.key : undefined;
      await pace(this.#parts.server, this.#call, context.key === undefined ? "plain" : "stream");
      if (request.case === "createRequest") await this.#create(request.value);
      else if (request.case === "cancelRequest") this.#cancel(request.value.watchId);
      else if (request.case === "progressRequest") this.#progress.ask();
      await this.#writer.taken;
    }
    this.#hasLastRequest = true;
    this.#endIfUseless();
    await closed;
  }

  async #create(request: WatchCreateRequest, waitedMs = 0): Promise<void> {
    const { config, member, server } = this.#parts;
    const { caller, exchange } = this.#call;
    try {
      const wanted = watchOf(request);
      await caller.require([onKeys("read", wanted.range)]);
      if (!exchange.isOpen) return;
      const { fragment: takesFragments, progressNotify: wantsProgress } = request;
      const id = this.#idOf(request);
      const watch: OpenWatch = {
        id,
        encodedId: encode(WatchResponseSchema, { watchId: id }),
        takesFragments,
        wantsProgress,
        stream: undefined,
        told: 0,
        known: 0,
      };
      // N78: a client that opens its watches again must not be refused for its old ones.
      this.#closing.closeOne();
      watch.stream = server.watch(caller, wanted, exchange.socket, this.#outletOf(watch));
      this.#watches.set(id, watch);
      // Some clients resume after the revision of this answer, so it lies before the first event.
      const { position } = watch.stream.watch;
      watch.known =
        (wanted.revision === undefined && position) ||
        member.applied(position ?? Number.POSITIVE_INFINITY);
      this.#writer.sendCreated(watch);
      this.#progress.added(watch);
    } catch (thrown) {
      // E10: the refusal would end the stream's other watches too, and memory is often short only for a moment.
      const mayWait = this.#watches.size > 0 && waitedMs < WAITING_SHARE * config.patienceMs;
      if (mayWait && CaucusError.from(thrown).reason === "memory_limit") {
        await sleep(PACE_MS, undefined, { ref: false });
        return this.#create(request, waitedMs + PACE_MS);
      }
      const status = endOfStream(thrown);
      if (status.kind === "unavailable") throw status;
      const cancelReason = thrown instanceof Status ? status.message : status.goText;
      const refusal = { watchId: NO_WATCH, created: true, canceled: true, cancelReason };
      this.#writer.send({ header: member.header(), ...refusal });
    }
  }

  #idOf({ watchId }: WatchCreateRequest): bigint {
    if (watchId === NO_WATCH)
      throw new Status("invalidArgument", "caucus: watch_id must not be -1");
    if (watchId !== 0n && this.#watches.has(watchId))
      throw new Status("invalidArgument", "mvcc: duplicate watch ID provided on the WatchStream");
    if (watchId !== 0n) return watchId;
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: bigint, why: { cancelReason?: string; compactRevision?: bigint } = {}): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    // A client that resumes after the revision of this answer must not skip what it has missed.
    const header = this.#parts.member.header(Object.keys(why).length > 0 ? 0 : undefined);
    this.#writer.send({ header, watchId: id, canceled: true, ...why });
    this.#remove(watch);
    this.#endIfUseless();
  }

  #remove(watch: OpenWatch): void {
    watch.stream?.close();
    this.#watches.delete(watch.id);
    this.#writer.abandon(watch);
    this.#progress.strike(watch);
  }

  /**
   * jetcd leaves one such stream behind for each closed watcher. Patroni overlooks that its watch is
   * canceled, but not that the answer ends.
   */
  #endIfUseless(): void {
    if (this.#hasLastRequest && this.#watches.size === 0) this.#call.exchange.end();
  }

  #outletOf(watch: OpenWatch): WatchOutlet {
    const { exchange } = this.#call;
    let hasFailed = false;
    return {
      context: this.#call.context,
      channel: exchange,
      growth: exchange.growth,
      hasMemory: () => this.#writer.isJoining(watch),
      isBusy: () => exchange.isBusy,
      mustWait: (resume, message) =>
        hasFailed || !exchange.isOpen || this.#mustWait(watch, message, resume),
      encode: encodeMessage,
      send: (message, bytes, taken) => {
        hasFailed = !this.#tell(watch, message, bytes, taken);
        // A watch must not be closed while it is told something.
        if (hasFailed && message.kind === "events")
          setImmediate(() => this.#ended(watch, { kind: "too-large", revision: message.revision }));
      },
      lastJoined: () => this.#progress.lastUnheld,
      sendJoined: ({ revision, whole }, taken) => {
        this.#told(watch, revision);
        this.#writer.sendEvents(watch, { revision, isLast: true }, whole, taken);
      },
      end: (reason) => this.#ended(watch, reason),
    };
  }

  #mustWait(watch: OpenWatch, message: WatchMessage, resume: () => void): boolean {
    if (message.kind !== "events" || !this.#progress.holdsBack(watch, message.revision, resume))
      return this.#writer.mustWait(watch, message, resume);
    this.#writer.abandon(watch);
    return true;
  }

  #tell(watch: OpenWatch, message: WatchMessage, bytes: Buffer, taken?: () => void): boolean {
    if (message.kind === "events") {
      if (message.isLast) this.#told(watch, message.revision);
      return this.#writer.sendEvents(watch, message, bytes, taken);
    }
    const isSent =
      message.kind === "mark" &&
      this.#progress.marked(watch, message.revision) &&
      watch.wantsProgress &&
      this.#writer.sendMark(watch, message.revision);
    if (isSent) this.#told(watch, message.revision);
    if (taken !== undefined) void (isSent ? this.#writer.taken : Promise.resolve()).then(taken);
    return true;
  }

  #told(watch: OpenWatch, revision: number): void {
    watch.known = revision;
    this.#progress.told(watch, revision);
  }

  /**
   * E70: the client of a quiet key would resume from a compacted revision, although it has missed nothing.
   * Other watches get no notice, because etcd's Go client hands it to a program that may not expect one.
   */
  #tellProgress(): void {
    const state = this.#parts.server.config.access?.view().state;
    if (state === undefined || this.#watches.size === 0) return;
    const safe = oldestSafeRevision(state);
    for (const watch of this.#watches.values()) {
      if (watch.known < Math.min(safe, watch.told) && this.#writer.sendMark(watch, watch.told))
        this.#told(watch, watch.told);
    }
  }

  #ended(
    watch: OpenWatch,
    reason: WatchEnd | { readonly kind: "too-large"; readonly revision: number },
  ): void {
    if (this.#watches.get(watch.id) !== watch) return;
    // etcd's clients drop the reason, and list again only after a compaction.
    if (reason.kind === "too-large")
      this.#cancel(watch.id, {
        cancelReason: TOO_LARGE,
        compactRevision: BigInt(reason.revision + 1),
      });
    else if (reason.kind === "compacted")
      this.#cancel(watch.id, { compactRevision: BigInt(reason.oldest) });
    else if (reason.error.reason === "permission_revoked")
      this.#cancel(watch.id, { cancelReason: statusOf(reason.error).goText });
    else this.#call.exchange.end(endOfStream(reason.error));
  }
}

function encodeMessage(message: WatchMessage): Buffer {
  return message.kind === "events" ? encodeEvents(message) : NOTHING;
}

/** @throws Status */
function watchOf({
  filters,
  key,
  prevKv,
  rangeEnd,
  startRevision,
}: WatchCreateRequest): WatchRequest {
  const { NODELETE, NOPUT } = WatchCreateRequest_FilterType;
  const range = rangeOf(selectionOf({ key: key.length === 0 ? FIRST_KEY : key, rangeEnd }));
  if (range.to !== undefined && compareBytes(range.from, range.to) >= 0)
    throw new Status("invalidArgument", "mvcc: watcher range is empty");
  if (startRevision < 0n) throw etcdError("mvcc: required revision has been compacted");
  if (filters.some((filter) => filter !== NOPUT && filter !== NODELETE))
    throw new Status("invalidArgument", "caucus: a filter must be NOPUT or NODELETE");
  const [puts, deletes] = [!filters.includes(NOPUT), !filters.includes(NODELETE)];
  return { range, revision: positive(startRevision), puts, deletes, previous: prevKv };
}
