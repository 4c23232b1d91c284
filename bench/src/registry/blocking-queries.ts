/** Many blocking queries for one service, each on a connection of its own. */
import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { answerLength, open, writeRequest } from "../load/http-load.ts";
import { processorMicros } from "../systems/process-usage.ts";
import { call, HOST, put, type RegistrySystem } from "./registry-system.ts";

const QUIET_MS = 100;
/** Of one core, for all five processes. One that is busy takes a whole core. */
const QUIET_SHARE = 0.6;

export class BlockingQueries {
  readonly #system: RegistrySystem;
  readonly #service: string;
  readonly #sockets: Socket[] = [];
  #changes = 0;

  constructor(system: RegistrySystem, service: string) {
    this.#system = system;
    this.#service = service;
  }

  /** Resolves with the time from the start of a registration until all have its result, in ms. */
  async wake(count: number): Promise<number> {
    const { asked, owner } = this.#system;
    const target = { host: HOST, port: asked.httpPort };
    while (this.#sockets.length < count) this.#sockets.push(await open(target));
    const path = `health/service/${this.#service}`;
    const present = await call(asked, "GET", path);
    await present.text();
    const query = `/v1/${path}?index=${present.headers.get("x-consul-index")}&wait=1m`;
    const tag = `change-${++this.#changes}`;
    const answers = Promise.all(this.#sockets.map(nextAnswer));
    for (const socket of this.#sockets)
      writeRequest(socket, target, { method: "GET", path: query });
    await Promise.race([answers, quiet(this.#system)]);
    const beganMs = performance.now();
    const changed = { ID: `${this.#service}-1`, Name: this.#service, Port: 80, Tags: [tag] };
    const written = put(owner, "agent/service/register", changed);
    const [endedMs] = await Promise.all([answers.then(() => performance.now()), written]);
    for (const answer of await answers) assert.ok(answer.includes(`"${tag}"`), String(answer));
    return endedMs - beganMs;
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Neither system tells that a query waits, but both fall quiet then. */
export async function quiet(system: RegistrySystem): Promise<void> {
  await eventually(`${system.name} is quiet`, async () => {
    const [before, beganMs] = [microsOf(system), performance.now()];
    await sleep(QUIET_MS);
    return (microsOf(system) - before) / (performance.now() - beganMs) / 1_000 <= QUIET_SHARE;
  });
}

/** The CPU time of all its processes. */
export function microsOf(system: RegistrySystem): number {
  return system.pids().reduce((sum, pid) => sum + processorMicros(pid), 0);
}

function nextAnswer(socket: Socket): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let received: Buffer | undefined;
    const take = (chunk: Buffer): void => {
      received = received === undefined ? chunk : Buffer.concat([received, chunk]);
      if (received.length < (answerLength(received) ?? Number.POSITIVE_INFINITY)) return;
      socket.off("data", take).off("error", reject);
      resolve(received);
    };
    socket.on("data", take).on("error", reject);
  });
}
