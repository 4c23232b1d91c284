/**
 * The only writer of a node, in its own thread, so that an fsync on a slow disk blocks nothing
 * else. Everything that is queued when a write starts becomes part of that write (group commit).
 *
 * The thread attaches to the database that the main thread has opened. It ends before
 * the main thread closes the database.
 */
import { statfsSync } from "node:fs";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { assert } from "@caucus/base";
import { FenceFile } from "../fence/fence-file.ts";
import { failureText } from "../storage-failure.ts";
import type { FenceStep } from "../storage-write.ts";
import { attachWriter } from "./attach-writer.ts";
import { freeAtOnce } from "./free-at-once.ts";
import { decodeOperations, spentBuffers } from "./write-encoder.ts";
import { WriterMailbox } from "./writer-mailbox.ts";
import {
  combineFenceSteps,
  type GroupWriteRequest,
  type WriterReply,
  type WriterRequest,
  type WriterStart,
} from "./writer-protocol.ts";

/** After a write, the thread waits this long at its mailbox before it returns to its event loop. */
const MAILBOX_WAIT_MS = 100;

const port = parentPort;
assert(port !== null, "this module must run in a worker thread");
const start = workerData as WriterStart;
const database = await attachWriter(start.engine, start.handle, {
  bufferBytes: start.bufferBytes,
  freeBytes,
});
const fence = new FenceFile(start.fencePath);
const waiting: GroupWriteRequest[] = [];
let timer: NodeJS.Timeout | undefined;
let failed = false;
const mailbox = new WriterMailbox(start.mailbox);
let taken = 0;
let mailboxTurn: NodeJS.Immediate | undefined;

/** Infinity if the file system does not tell. */
function freeBytes(): number {
  try {
    const { bavail, blocks, frsize } = statfsSync(start.fencePath);
    return blocks === 0 ? Infinity : bavail * frsize;
  } catch {
    return Infinity;
  }
}

/** Performs all requests as one write. Throws if any part of it fails. */
function write(group: readonly GroupWriteRequest[]): { durable: boolean; durationMs: number } {
  let synced = false;
  let step: FenceStep | undefined;
  for (const request of group) {
    synced ||= request.synced;
    step = combineFenceSteps(step, request.fence);
  }
  // The order of these steps matters: a crash between any two of them never leaves the database
  // behind its fence. See S5 and S6 in docs/spec/storage.md.
  if (step?.keep !== undefined) fence.lower(step.keep);
  let startedMs = 0;
  database.commit((add) => {
    for (const { operations } of group) {
      for (const { column, key, value } of decodeOperations(operations)) add(column, key, value);
    }
    startedMs = performance.now();
  }, synced);
  if (synced && start.hasWeakSync) fence.flushDrive();
  const durationMs = performance.now() - startedMs;
  if (step !== undefined) fence.raise(step.tip, step.hardStateChanged);
  for (const { cleared } of group) {
    for (const { column, from, to } of cleared) database.clear(column, from, to);
  }
  return { durable: synced, durationMs };
}

function reply(message: WriterReply | number, transfer: ArrayBuffer[] = []): void {
  port?.postMessage(message, transfer);
}

function writeWaiting(count: number = waiting.length): void {
  const group = waiting.splice(0, count);
  clearTimeout(timer);
  timer = undefined;
  unlessFailed(() => {
    const outcome = write(group);
    const last = group.at(-1)?.last;
    const operations = group.flatMap((request) => request.operations);
    const spent = spentBuffers(operations);
    if (last !== undefined) reply({ kind: "written", last, spent, ...outcome }, spent);
    freeAtOnce(operations);
    if (database.isClearing) writeSoon();
  });
}

function unlessFailed(work: () => void): void {
  if (failed) return;
  try {
    work();
  } catch (error) {
    // After a failed fsync, it is unknown what is on disk, and a retry could wrongly report data as
    // durable. The main thread poisons the storage instead.
    failed = true;
    reply({ kind: "failed", message: failureText(error) });
  }
}

function writeSoon(): void {
  timer ??= setTimeout(writeWaiting, database.lingerMs);
}

/** Blocks the event loop for as long as only small appends come, so it must hold up no timer. */
function serveMailbox(): void {
  while (timer === undefined && waiting.length === 0) {
    const request = mailbox.take(taken, fence.vote, MAILBOX_WAIT_MS);
    if (request === undefined) return;
    taken++;
    reply(write([request]).durationMs);
  }
}

port.on("message", (first: WriterRequest) => {
  clearImmediate(mailboxTurn);
  let request: WriterRequest | undefined = first;
  while (request !== undefined) {
    taken++;
    if (request.kind === "close") {
      writeWaiting();
      clearTimeout(timer);
      database.close();
      fence.close();
      port.close();
      return;
    }
    if (request.kind === "reclaim") {
      const { bufferBytes } = request;
      unlessFailed(() => database.reclaim?.(bufferBytes));
    } else waiting.push(request);
    request = receiveMessageOnPort(port)?.message as WriterRequest | undefined;
  }
  mailboxTurn = setImmediate(unlessFailed, serveMailbox);
  // The cluster waits for synced writes, so what came after the last one does not hold them up.
  const synced = waiting.findLastIndex((each) => each.synced) + 1;
  if (synced > 0) writeWaiting(synced);
  if (waiting.length === 0 && synced > 0) return;
  if (database.lingerMs > 0) writeSoon();
  else writeWaiting();
});
