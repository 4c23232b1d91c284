/**
 * A small HTTP/1.1 load generator. It uses raw sockets to leave the machine's CPU to the cluster.
 * Each connection has one request in flight.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { type Address, assert, parseAddress } from "@caucus/base";
import type { Pace } from "./lockstep.ts";

export interface HttpLoad {
  /** Connection `n` talks to target `n mod length`. */
  readonly targets: readonly Address[];
  readonly connections: number;
  readonly durationMs: number;
  /** The same connections first run for this long unmeasured, so that opening them costs nothing. */
  readonly warmUpMs?: number;
  /** Called when the measured time begins. */
  readonly began?: (() => void) | undefined;
  readonly pace?: Pace | undefined;
  /** The next request of a connection; undefined ends the connection early. */
  readonly request: (connection: number, count: number) => HttpRequest | undefined;
}

export interface HttpRequest {
  readonly method: "GET" | "POST" | "PUT";
  readonly path: string;
  /** JSON text. */
  readonly body?: string;
}

export interface LoadResult {
  /** How many requests got a 200. */
  readonly answers: number;
  readonly perSecond: number;
  /** Time from sending a request to receiving its whole answer, in ms. */
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

/** The address at which a node with this `apiAddress` (`host:port`) serves HTTP. */
export function targetOf({ apiAddress }: { readonly apiAddress: string }): Address {
  const target = parseAddress(apiAddress);
  assert(target !== undefined, `the address must be host:port, not ${apiAddress}`);
  return target;
}

const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Runs for `durationMs`. Then it waits for the last answers, and that time counts too. Any answer
 * other than a 200 ends the run.
 */
export async function runHttpLoad(load: HttpLoad): Promise<LoadResult> {
  const latenciesMs: number[] = [];
  const sockets = await Promise.all(
    Array.from({ length: load.connections }, (_, connection) => open(targetAt(load, connection))),
  );
  const run = (durationMs: number, latencies: number[]): Promise<unknown> => {
    const endMs = performance.now() + durationMs;
    return Promise.all(
      sockets.map((socket, connection) =>
        runConnection(load, socket, connection, endMs, latencies),
      ),
    );
  };
  let beganMs: number;
  try {
    if (load.warmUpMs !== undefined) await run(load.warmUpMs, []);
    load.began?.();
    beganMs = performance.now();
    await run(load.durationMs, latenciesMs);
  } finally {
    // The caller first looks at what the load has cost.
    setImmediate(() => {
      for (const socket of sockets) socket.destroy();
    });
  }
  return resultOf(latenciesMs, beganMs);
}

/** Call this when the last answer has come. */
export function resultOf(latenciesMs: number[], beganMs: number): LoadResult {
  const seconds = (performance.now() - beganMs) / 1_000;
  latenciesMs.sort((left, right) => left - right);
  const at = (share: number): number => latenciesMs[Math.floor(latenciesMs.length * share)] ?? 0;
  return {
    answers: latenciesMs.length,
    perSecond: latenciesMs.length / seconds,
    medianMs: at(0.5),
    p99Ms: at(0.99),
    p999Ms: at(0.999),
  };
}

function targetAt({ targets }: HttpLoad, connection: number): Address {
  return targets[connection % targets.length] as Address;
}

export async function open(target: Address): Promise<Socket> {
  const socket = connect(target);
  await once(socket, "connect");
  return socket.setNoDelay();
}

function runConnection(
  load: HttpLoad,
  socket: Socket,
  connection: number,
  endMs: number,
  latenciesMs: number[],
): Promise<void> {
  const target = targetAt(load, connection);
  return new Promise((resolve, reject) => {
    let received = Buffer.alloc(0);
    let count = 0;
    let sentMs = 0;
    const send = (isGoing: boolean): void => {
      sentMs = performance.now();
      const request = isGoing ? load.request(connection, count++) : undefined;
      if (request === undefined) {
        socket.removeAllListeners("data");
        resolve();
        return;
      }
      writeRequest(socket, target, request);
    };
    const next = (): void => {
      const hasTime = performance.now() < endMs;
      if (load.pace === undefined) send(hasTime);
      else load.pace(connection, hasTime).then(send).catch(reject);
    };
    socket.once("error", reject);
    socket.on("data", (chunk: Buffer<ArrayBuffer>) => {
      received = received.length === 0 ? chunk : Buffer.concat([received, chunk]);
      const length = answerLength(received);
      if (received.length > ANSWER_BYTES_MAX) reject(new Error("an answer above 4 MiB"));
      if (length === undefined || received.length < length) return;
      if (received.subarray(0, 16).includes(" 200 ")) latenciesMs.push(performance.now() - sentMs);
      else {
        reject(new Error(`answered ${received.toString("utf8", 0, 500)}`));
        socket.destroy();
        return;
      }
      received = received.subarray(length);
      next();
    });
    next();
  });
}

export function writeRequest(socket: Socket, target: Address, request: HttpRequest): void {
  const { method, path, body } = request;
  const head = `${method} ${path} HTTP/1.1\r\nhost: ${target.host}:${target.port}\r\n`;
  if (body === undefined) {
    socket.write(`${head}\r\n`);
  } else {
    const length = Buffer.byteLength(body);
    const type = "content-type: application/json";
    socket.write(`${head}${type}\r\ncontent-length: ${length}\r\n\r\n${body}`);
  }
}

/** Length of the first answer in the buffer, in bytes; undefined while its head is incomplete. */
export function answerLength(received: Buffer): number | undefined {
  const headEnd = received.indexOf("\r\n\r\n");
  if (headEnd === -1) return undefined;
  const head = received.toString("latin1", 0, headEnd).toLowerCase();
  const length = /\r\ncontent-length: (\d+)/.exec(head);
  if (length !== null) return headEnd + 4 + Number(length[1]);
  const end = received.indexOf("0\r\n\r\n", headEnd + 4);
  return end === -1 ? undefined : end + 5;
}
