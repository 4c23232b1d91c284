/** A watch of many services, which goes on at another node if its own fails. */
import { CaucusError } from "@caucus/base";
import { fieldOf } from "../answers/json.ts";
import { errorOfProblem } from "../answers/problem.ts";
import {
  readServiceMessage,
  type ServiceInstance,
  type ServiceSummary,
} from "../answers/service-answers.ts";
import { clock } from "../requests/clock.ts";
import type { RequestLoop } from "../requests/request-loop.ts";
import { abortError, Scope } from "../requests/scope.ts";
import { type LastingOptions, Retries } from "../requests/subscription.ts";
import { type SentEvent, sentEventReader } from "../transport/sent-events.ts";
import { registryRequest } from "./service-requests.ts";

export interface ServiceWatchOptions extends LastingOptions {
  /** Up to 100. Default: all that the client may discover. */
  readonly services?: readonly string[] | undefined;
  /** Which instances an update has. Default `all`. */
  readonly instances?: "none" | "all" | "available" | undefined;
}

/** The present state of a service. If all its counts are 0, it is gone. */
export interface ServiceUpdate extends ServiceSummary {
  readonly instances: readonly ServiceInstance[];
}

/** Yields every service, and then each one that changes. A slow loop skips states, but never the last. */
export async function* watchServices(
  loop: RequestLoop,
  options: ServiceWatchOptions = {},
): AsyncGenerator<ServiceUpdate> {
  const life = new Scope(options.signal);
  const retries = new Retries(loop, { ...options, signal: life.signal });
  const known = new Map<string, Known>();
  try {
    for (;;) {
      try {
        for await (const update of updatesIn(messagesOf(loop, options, life.signal), known)) {
          if (update === undefined) retries.succeeded();
          else yield update;
        }
      } catch (thrown) {
        retries.failed(thrown);
      }
      loop.endpoints.avoid(loop.endpoints.preferred);
      await retries.pause();
    }
  } finally {
    life.end();
  }
}

interface Known {
  readonly index: number;
  /** Gossip changes what is available without raising the index. */
  readonly instances: string;
}

/** Yields undefined for a mark. Leaves out what `known` has, which a new stream tells again. */
async function* updatesIn(
  messages: AsyncIterable<SentEvent>,
  known: Map<string, Known>,
): AsyncGenerator<ServiceUpdate | undefined> {
  let missing = new Set<string>();
  let parts: ServiceInstance[] = [];
  for await (const { data, name: event } of messages) {
    if (event === "error") throw errorOfProblem(503, data);
    if (event === "unavailable")
      throw new CaucusError("unavailable", String(fieldOf(data, "reason")));
    if (event === "reset") missing = new Set(known.keys());
    if (event === "mark") {
      yield undefined;
      for (const name of missing) {
        const { index = 0 } = known.get(name) ?? {};
        known.delete(name);
        const counts = { passing: 0, warning: 0, critical: 0, hidden: undefined };
        yield { name, index, ...counts, tags: [], instances: [] };
      }
      missing.clear();
    }
    if (event !== "") continue;
    const { instances = [], more, ...summary } = readServiceMessage(data, "");
    parts = parts.filter(({ service }) => service.toLowerCase() === summary.name.toLowerCase());
    parts.push(...instances);
    if (more) continue;
    const update = { ...summary, instances: parts };
    const state = {
      index: summary.index,
      instances: parts.map(({ id, node }) => `${node}/${id}`).join(),
    };
    const before = known.get(summary.name);
    parts = [];
    missing.delete(summary.name);
    if (before?.index === state.index && before.instances === state.instances) continue;
    if (summary.passing + summary.warning + summary.critical > 0) known.set(summary.name, state);
    else known.delete(summary.name);
    yield update;
  }
}

/** The Server-Sent Events of one node, until it ends them or falls silent. */
async function* messagesOf(
  loop: RequestLoop,
  { instances = "all", services, timeoutMs }: ServiceWatchOptions,
  life: AbortSignal,
): AsyncGenerator<SentEvent> {
  const scope = new Scope(life);
  const { signal } = scope;
  const silent = (): CaucusError => new CaucusError("timeout", "the node of the watch is silent");
  const read = (body: unknown) => body as AsyncIterable<Uint8Array>;
  const query = { service: services, instances };
  const request = {
    ...registryRequest("GET", "/api/registry/watch", read, { query }),
    isDownload: true,
  };
  // Jest's jsdom hides the global.
  const decoder = new (
    globalThis.TextDecoder ?? process.getBuiltinModule("node:util").TextDecoder
  )();
  const eventsIn = sentEventReader();
  try {
    const body = await loop.run(request, { signal, timeoutMs });
    scope.endAt(clock.monotonicMs() + loop.config.silenceMs, silent);
    for await (const bytes of body) {
      scope.endAt(Number.POSITIVE_INFINITY, silent);
      yield* eventsIn(decoder.decode(bytes, { stream: true }));
      scope.endAt(clock.monotonicMs() + loop.config.silenceMs, silent);
    }
    throw new CaucusError("unavailable", "the node has ended the watch");
  } catch (cause) {
    if (signal.aborted) throw abortError(signal);
    if (cause instanceof CaucusError) throw cause;
    throw new CaucusError("unavailable", "the connection of the watch broke", { cause });
  } finally {
    scope.end();
  }
}
