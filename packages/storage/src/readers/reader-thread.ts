/** Runs the steps of long reads. It attaches to the main thread's database, and ends before that closes. */

import { getPriority, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import { assert, CaucusError, setMemory } from "@caucus/base";
import { collectNewBuffersIfDue } from "@caucus/base/garbage";
import type { StateReader } from "@caucus/kv";
import { loadEngine } from "../database/engines.ts";
import type { JobStart, Loadable, StepReply } from "./reader-jobs.ts";
import type { ReaderRequest, ReaderStart } from "./reader-protocol.ts";
import { StepState } from "./step-state.ts";

/** A job that yields nothing goes on for this long, which saves messages and still lets others take turns. */
const STEP_MS = 8;
/** Where cores are short, a write should not wait for a list. A reader then still gets a seventh. */
const NICENESS = 8;
/** Smaller arrays are copied, because their memory may be a pool that others use too. */
const TRANSFERRED_BYTES_MIN: number = 64 * 1024;

type Job = Generator<unknown, unknown>;
type Loaded = (...parameters: unknown[]) => Job;

const port = parentPort;
assert(port !== null, "this module must run in a worker thread");
const { directory, engine, handle, memory, notices } = workerData as ReaderStart;
setMemory(memory);
const database = (await loadEngine(engine)).attachReader(handle, directory);
const state = new StepState(database, notices);
const jobs = new Map<number, Job>();
const modules = new Map<string, Record<string, { readonly run: Loaded }>>();

async function load({ module, name }: Loadable): Promise<Loaded> {
  if (!modules.has(module)) modules.set(module, await import(module));
  const found = modules.get(module)?.[name];
  assert(found !== undefined, `${module} does not export ${name}`);
  return found.run;
}

async function begin({ functions, input }: JobStart, reader: StateReader): Promise<Job> {
  const [run, ...others] = await Promise.all(functions.map(load));
  return (run as Loaded)(reader, input, ...others);
}

function takeStep(job: Job): StepReply {
  const endMs = performance.now() + STEP_MS;
  try {
    let step = job.next();
    while (!step.done && step.value === undefined && performance.now() < endMs) step = job.next();
    return { kind: step.done ? "returned" : "yielded", value: step.value };
  } catch (thrown) {
    return { kind: "threw", message: CaucusError.from(thrown).message };
  }
}

/** The memory of the large arrays among the fields of a result. Lists in it are not searched. */
function buffersOf(value: unknown): ArrayBuffer[] {
  if (value instanceof Uint8Array)
    return value.length > TRANSFERRED_BYTES_MIN ? [value.buffer as ArrayBuffer] : [];
  const hasFields = typeof value === "object" && value !== null && !Array.isArray(value);
  return hasFields ? Object.values(value).flatMap(buffersOf) : [];
}

async function serve(request: ReaderRequest): Promise<void> {
  if (request.kind === "step") {
    const { generation, job, start, written } = request;
    const reader = state.enter(generation);
    if (start !== undefined) jobs.set(job, await begin(start, reader));
    const reply = state.step(written, () => takeStep(jobs.get(job) as Job));
    if (reply.kind !== "yielded") jobs.delete(job);
    port?.postMessage(reply, [...new Set(buffersOf(reply))]);
    collectNewBuffersIfDue();
  } else if (request.kind === "end") {
    jobs.get(request.job)?.return(undefined);
    jobs.delete(request.job);
  } else {
    for (const job of jobs.values()) job.return(undefined);
    await database.detach();
    notices.close();
    port?.close();
  }
}

try {
  // Only on Linux is the priority that of one thread.
  if (process.platform === "linux") setPriority(Math.min(19, getPriority() + NICENESS));
} catch {
  // A sandbox may forbid the call, and reads are right without it.
}

let served = Promise.resolve();
port.on("message", (request: ReaderRequest) => {
  served = served.then(() => serve(request));
});
port.postMessage("ready");
