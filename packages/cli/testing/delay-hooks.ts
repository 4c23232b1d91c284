/** The part of fault-hooks.ts that slows down links and the disk: at random and briefly, or by lasting lags. */
import { EventEmitter, once } from "node:events";
import { type FileHandle, open } from "node:fs/promises";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import {
  getEnvironmentData,
  isMainThread,
  parentPort,
  setEnvironmentData,
  workerData,
} from "node:worker_threads";
import type { Lags } from "./machine-faults.ts";

/** Races need some parts to be slow while the others are fast. */
const SLOW_SHARE = 1 / 3;
const SPELL_MS_MAX = 400;
const SHARED_AS = "caucus-delay-limit";

if (isMainThread) setEnvironmentData(SHARED_AS, new SharedArrayBuffer(12));
/** The longest random delay in ms, a cell that never changes, on which a thread can sleep, and the disk's lag in ms. */
const cells = new Int32Array(getEnvironmentData(SHARED_AS) as SharedArrayBuffer);

/** A hung disk lags for 24 days. */
const HUNG_MS = 2 ** 31 - 1;
let lags: Lags = {};
const lagChanges = new EventEmitter().setMaxListeners(0);

export function imposeLags(given: Lags): void {
  lags = given;
  Atomics.store(cells, 2, given.isDiskHung === true ? HUNG_MS : (given.diskMs ?? 0));
  Atomics.notify(cells, 2);
  lagChanges.emit("change");
}

export function limitDelays(delayMsMax: number): void {
  Atomics.store(cells, 0, delayMsMax);
}

/** Returns a function that gives the present delay of one part, in ms. */
function changingDelay(): () => number {
  let [share, untilMs] = [0, 0];
  return () => {
    if (performance.now() >= untilMs) {
      share = Math.random() < SLOW_SHARE ? Math.random() : 0;
      untilMs = performance.now() + Math.random() * SPELL_MS_MAX;
    }
    return share * Atomics.load(cells, 0);
  };
}

/** What arrives at `socket` reaches its reader late, and in order. */
export function delayArrivals(socket: Socket): void {
  const push = socket.push.bind(socket);
  const delay = changingDelay();
  let last: Promise<unknown> = Promise.resolve();
  let held = 0;
  socket.push = (chunk: Uint8Array | null) => {
    const delayMs = delay();
    if (delayMs === 0 && held === 0 && lags.arrivingBytesPerSecond === undefined)
      return push(chunk);
    held++;
    last = Promise.all([last, sleep(delayMs)]).then(async () => {
      const rate = lags.arrivingBytesPerSecond;
      if (rate !== undefined) await sleep((1_000 * (chunk?.length ?? 0)) / rate);
      held--;
      if (!socket.destroyed) push(chunk);
    });
    return true;
  };
}

/** What is written to `socket` leaves late, and in order. As on a long link, the writer does not wait for that. */
export function delayDepartures(socket: Socket): void {
  const { end, write } = socket;
  let last: Promise<unknown> = Promise.resolve();
  let held = 0;
  const later = (leave: () => void): void => {
    held++;
    last = Promise.all([last, sleep(lags.sendMs ?? 0)]).then(() => {
      held--;
      if (socket.writable) leave();
    });
  };
  socket.write = (bytes: Uint8Array | string, ...rest: unknown[]) => {
    if (held === 0 && lags.sendMs === undefined)
      return Reflect.apply(write, socket, [bytes, ...rest]);
    // The writer may reuse its buffer once it has been called back.
    const copy = Buffer.from(bytes);
    later(() => write.call(socket, copy));
    const written = rest.at(-1);
    if (typeof written === "function") setImmediate(() => written());
    return true;
  };
  socket.end = (...given: unknown[]) => {
    if (held === 0) return Reflect.apply(end, socket, given);
    later(() => Reflect.apply(end, socket, given));
    return socket;
  };
}

/** In the storage's writer thread, each write takes longer. Other threads are left alone. */
export function delayWrites(): void {
  if (parentPort === null || Object(workerData).fencePath === undefined) return;
  const post = parentPort.postMessage.bind(parentPort);
  const delay = changingDelay();
  parentPort.postMessage = (...given: unknown[]) => {
    Atomics.wait(cells, 1, 0, delay());
    // A change of the lag ends the wait.
    const lagMs = Atomics.load(cells, 2);
    Atomics.wait(cells, 2, lagMs, lagMs);
    Reflect.apply(post, undefined, given);
  };
}

/** A hung disk also holds up the files that the main thread writes, such as the identity file in a handshake. */
export async function hangSyncs(): Promise<void> {
  // Node.js does not export the class of file handles.
  const file = await open(new URL(import.meta.url));
  const prototype = Object.getPrototypeOf(file) as FileHandle;
  await file.close();
  const { sync } = prototype;
  prototype.sync = async function (this: FileHandle): Promise<void> {
    while (lags.isDiskHung === true) await once(lagChanges, "change");
    await sync.call(this);
  };
}
