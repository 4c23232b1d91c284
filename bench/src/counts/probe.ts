/**
 * Preloaded into each thread of a node, of any build: counts what passes between the node and Node.js
 * or RocksDB. It tells the totals to whoever connects to `FOLDER/THREAD-ID`, where the folder is the
 * query of this file's URL.
 */
import { readlinkSync } from "node:fs";
import { connect } from "node:http2";
import { createServer, Socket } from "node:net";
import { basename, join } from "node:path";
import { Duplex } from "node:stream";
import { GCProfiler, getHeapStatistics } from "node:v8";
import { isMainThread, Worker } from "node:worker_threads";
import { MessageCounter } from "./message-counter.ts";

/** Totals of one thread. */
export interface Probed {
  allocatedBytes: number;
  /** Messages of gRPC. */
  frames: number;
  frameBytes: number;
  handOvers: number;
  /** Passes of the event loop. */
  turns: number;
  immediates: number;
  timers: number;
  recordsRead: number;
  recordsWritten: number;
}

interface RocksBinding {
  db_open(database: object, ...rest: unknown[]): void;
  db_get_many_sync(database: object, keys: readonly unknown[], options: unknown): unknown;
  db_get_latest_sequence(database: object): number;
}

const totals: Probed = {
  ...{ allocatedBytes: 0, frames: 0, frameBytes: 0 },
  ...{ turns: 0, immediates: 0, timers: 0 },
  ...{ handOvers: 0, recordsRead: 0, recordsWritten: 0 },
};
/** RocksDB gives each put and each deletion the next number. */
let lastSequence = (): number => 0;
let collections = new GCProfiler();
let freedBytes = 0;

/** Builds up to 0.3.0 write each message to a stream of `node:http2`. */
function countStreamWrites(): void {
  // The class of the streams is not exported, so a session that leads nowhere makes one.
  const createConnection = (): Duplex => new Duplex({ read() {}, write() {} });
  const session = connect("http://127.0.0.1", { createConnection });
  const stream = session.request().on("error", () => {});
  const streams: Duplex = Object.getPrototypeOf(Object.getPrototypeOf(stream));
  session.destroy();
  const { write } = streams;
  streams.write = function (this: Duplex, ...args: [Uint8Array]): boolean {
    totals.frames++;
    totals.frameBytes += args[0].length;
    return write.apply(this, args as never);
  };
}

/** Later builds write their own frames to sockets. The probe reads a copy, as the peer would. */
function countSocketWrites(): void {
  const counters = new WeakMap<Socket, MessageCounter | undefined>();
  const { write } = Socket.prototype;
  Socket.prototype.write = function (this: Socket, ...args: [Uint8Array | string]): boolean {
    const [bytes] = args;
    if (!counters.has(this)) counters.set(this, MessageCounter.for(bytes, totals));
    counters.get(this)?.add(bytes as Uint8Array);
    return write.apply(this, args as never);
  };
}

function countHandOvers(): void {
  const { postMessage } = Worker.prototype;
  Worker.prototype.postMessage = function (value, transfer): void {
    totals.handOvers++;
    postMessage.call(this, value, transfer);
  };
  // Since 0.5.0, a small write is handed over through shared memory.
  const { compareExchange } = Atomics;
  Atomics.compareExchange = ((cells: Int32Array, at: number, expected: number, next: number) => {
    const found = compareExchange(cells, at, expected, next);
    if (found === expected) totals.handOvers++;
    return found;
  }) as typeof compareExchange;
}

function countCallbacks(): void {
  const counted = <Plan extends object>(plan: Plan, total: "immediates" | "timers"): Plan =>
    new Proxy(plan, {
      apply(target, self, args) {
        totals[total]++;
        return Reflect.apply(target as () => unknown, self, args);
      },
    });
  globalThis.setImmediate = counted(setImmediate, "immediates");
  globalThis.setTimeout = counted(setTimeout, "timers");
  globalThis.setInterval = counted(setInterval, "timers");
}

function countRecords(): void {
  const { dlopen } = process;
  process.dlopen = (...args): void => {
    dlopen(...args);
    const binding = (args[0] as { exports: RocksBinding }).exports;
    const { db_get_many_sync: read, db_open: open } = binding;
    if (open === undefined) return;
    binding.db_open = (database, ...rest) => {
      lastSequence = () => binding.db_get_latest_sequence(database);
      open(database, ...rest);
    };
    binding.db_get_many_sync = (database, keys, options) => {
      totals.recordsRead += keys.length;
      return read(database, keys, options);
    };
  };
}

/** What the heap holds, and all that has been collected from it. */
function allocatedBytes(): number {
  const usedBytes = getHeapStatistics().used_heap_size;
  for (const { afterGC, beforeGC } of collections.stop().statistics) {
    freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  collections = new GCProfiler();
  collections.start();
  return usedBytes + freedBytes;
}

collections.start();
if (isMainThread) {
  countStreamWrites();
  countSocketWrites();
  countHandOvers();
  countCallbacks();
  countRecords();
}
const folder = decodeURIComponent(new URL(import.meta.url).search.slice(1));
createServer((socket) => {
  totals.allocatedBytes = allocatedBytes();
  totals.recordsWritten = lastSequence();
  totals.turns = performance.nodeTiming.uvMetricsInfo.loopCount;
  socket.end(JSON.stringify(totals));
})
  .listen(join(folder, basename(readlinkSync("/proc/thread-self"))))
  .unref();
