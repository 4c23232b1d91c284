import type { TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  type Client,
  createClient,
  type Subscription,
  type TokenSource,
  type Transport,
} from "../src/index.ts";
import { clock } from "../src/requests/clock.ts";

/** The body of an answer, which is an error if it has a `status`; or "hang", or "cut". */
type ScriptedAnswer = Readonly<Record<string, unknown>> | "hang" | "cut";

export interface Script {
  readonly token?: TokenSource;
  /** Undefined answers only the question for the latest revision, which is 10. */
  readonly answer?: (
    url: URL,
    authorization?: string,
  ) => ScriptedAnswer | undefined | Promise<ScriptedAnswer>;
  /** The messages of each subscription. After them, the node is silent. */
  readonly streams?: readonly Iterable<object | "cut">[];
}

export interface ScriptedCluster {
  readonly client: Client;
  readonly requests: readonly URL[];
  /** The body of each request. */
  readonly bodies: readonly (string | undefined)[];
  readonly subscriptions: readonly (Subscription & { readonly endpoint: string })[];
  /** Lets virtual time pass, in a thousand steps. */
  pass(durationMs: number): Promise<void>;
  /** Lets time pass that only the wall clock sees. */
  suspend(durationMs: number): void;
  /** Lets time pass in which no timer runs, as while the program computes. */
  block(durationMs: number): void;
}

export function retentionAt(revision: number): ScriptedAnswer {
  const policy = { revisions_max: 0, age_max_ms: 0, bytes_max: 0 };
  return { ...policy, revision, oldest_revision: 1, history_revisions: 0, history_bytes: 0 };
}

/** A client of the nodes `a` and `b`, without sockets and in virtual time. */
export function scriptedCluster(
  { mock }: TestContext,
  { answer, streams = [], token }: Script,
): ScriptedCluster {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  let suspendedMs = 0;
  mock.restoreAll();
  mock.method(performance, "now", () => nowMs);
  mock.method(clock, "monotonicMs", () => nowMs);
  mock.method(clock, "wallMs", () => nowMs + suspendedMs);
  mock.method(clock, "cancel", timers.delete.bind(timers));
  mock.method(clock, "after", (delayMs: number, run: () => void) => {
    if (delayMs >= 2 ** 31) throw new Error(`no platform has a timer of ${delayMs} ms`);
    const timer = { atMs: nowMs + delayMs, run };
    timers.add(timer);
    return timer;
  });
  const requests: URL[] = [];
  const bodies: (string | undefined)[] = [];
  const subscriptions: (Subscription & { readonly endpoint: string })[] = [];
  const transport: Transport = {
    async send({ body: sent, headers, signal, url }) {
      bodies.push(sent);
      requests.push(new URL(url));
      const body = (await answer?.(new URL(url), headers["authorization"])) ?? retentionAt(10);
      if (body === "cut") throw new Error("cut");
      if (body === "hang") return hang(signal);
      return {
        status: Number(body["status"] ?? 200),
        header: (name) => body[name]?.toString(),
        text: JSON.stringify(body),
      };
    },
    async *subscribe(endpoint, subscription, signal) {
      for (const message of streams[subscriptions.push({ ...subscription, endpoint }) - 1] ?? []) {
        if (message === "cut") throw new Error("cut");
        yield message;
      }
      await hang(signal);
    },
  };
  async function pass(durationMs: number): Promise<void> {
    for (let step = 0; step < 1_000; step++) {
      await setImmediate();
      nowMs += durationMs / 1_000;
      for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run();
    }
    await setImmediate();
  }
  const scheme = token === undefined ? "http" : "https";
  const client = createClient({ endpoints: [`${scheme}://a`, `${scheme}://b`], token, transport });
  const suspend = (durationMs: number): void => {
    suspendedMs += durationMs;
  };
  const block = (durationMs: number): void => {
    nowMs += durationMs;
  };
  return { client, requests, bodies, subscriptions, pass, suspend, block };
}

function hang(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.throwIfAborted();
    signal.addEventListener("abort", () => reject(signal.reason));
  });
}
