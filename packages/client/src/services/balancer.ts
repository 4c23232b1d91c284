/** The instances of a service that should get traffic, once or kept up to date. */
import { CaucusError } from "@caucus/base";
import type { InstancePage, ServiceInstance } from "../answers/service-answers.ts";
import type { CallOptions } from "../client-config.ts";
import type { LoopRequest, RequestLoop } from "../requests/request-loop.ts";
import { pause, Scope } from "../requests/scope.ts";
import type { LastingOptions } from "../requests/subscription.ts";
import type { Query } from "../transport/transport.ts";
import { askNode, isDenial, readInstances } from "./service-requests.ts";

export interface DiscoverOptions extends CallOptions {
  /** Only instances that have all of these. */
  readonly tags?: readonly string[] | undefined;
  /** Default `local`: the node's own copy, which also works without a leader. */
  readonly consistency?: "local" | "linearizable" | undefined;
}

export interface BalancerOptions extends LastingOptions, Pick<DiscoverOptions, "tags"> {
  /** Called with each new list, and not waited for. If it fails, the balancer ends. */
  readonly onChange?: ((instances: readonly ServiceInstance[]) => unknown) | undefined;
}

/** While no node answers, it keeps its last list. It keeps a process of Node.js alive. */
export interface Balancer extends AsyncDisposable {
  readonly instances: readonly ServiceInstance[];
  /** False while no node answers, or only one that is cut off. */
  readonly isCurrent: boolean;
  /** Aborted when it has ended: it was closed, or the credential or its right has ended. */
  readonly signal: AbortSignal;
  /**
   * A random instance, by weight; undefined if there is none.
   * @throws CaucusError the reason why the balancer has ended
   */
  pick(): ServiceInstance | undefined;
  close(): void;
}

export function discover(
  loop: RequestLoop,
  service: string,
  { consistency, tags, ...call }: DiscoverOptions = {},
): Promise<InstancePage> {
  return readInstances((request) => loop.run(request, call), service, queryOf(tags), {
    consistency,
  });
}

function queryOf(tags: DiscoverOptions["tags"]): Query {
  return { available: true, compact: true, tag: tags };
}

export async function openBalancer(
  loop: RequestLoop,
  service: string,
  options: BalancerOptions = {},
): Promise<Balancer> {
  const { onChange, onInterrupted, tags } = options;
  let page = await discover(loop, service, options);
  let [pick, isCurrent] = [pickerOf(page.instances), !page.cutOff];
  const life = new Scope(options.signal);
  const { signal } = life;
  const fail = (thrown: unknown): void => life.end(CaucusError.from(thrown));

  async function poll(endpoint: string): Promise<InstancePage> {
    // The index does not show what gossip has taken out of the last list, so that must be read again.
    const waitMs = isCurrent ? Math.min(Math.ceil(loop.config.silenceMs / 2), 60_000) : 500;
    const call = { signal, timeoutMs: waitMs + loop.config.timeoutMs };
    const ask = async (request: LoopRequest<InstancePage>): Promise<InstancePage> =>
      (await askNode(loop, endpoint, request, call)).answer;
    return await readInstances(ask, service, queryOf(tags), {
      index: page.index,
      wait: `${waitMs}ms`,
    });
  }

  async function follow(): Promise<void> {
    for (let failures = 0; !signal.aborted; ) {
      const endpoint = loop.endpoints.preferred;
      const before = page;
      let askedMs = 0;
      try {
        page = await poll(endpoint);
        [failures, isCurrent] = [0, !page.cutOff];
      } catch (thrown) {
        if (signal.aborted || isDenial(thrown)) throw thrown;
        const error = CaucusError.from(thrown);
        [failures, isCurrent] = [failures + 1, false];
        if (error.code === "rate_limited") askedMs = (error.retryAfterSeconds ?? 1) * 1_000;
        onInterrupted?.(error);
      }
      if (!isCurrent) loop.endpoints.avoid(endpoint);
      if (JSON.stringify(page.instances) !== JSON.stringify(before.instances)) {
        pick = pickerOf(page.instances);
        Promise.resolve(onChange?.(page.instances)).catch(fail);
      }
      await pause(askedMs + loop.pauseMs(failures) * (0.5 + Math.random()), signal);
    }
  }
  follow().catch(fail);

  return {
    signal,
    get instances() {
      return page.instances;
    },
    get isCurrent() {
      return isCurrent && !signal.aborted;
    },
    pick() {
      signal.throwIfAborted();
      return pick(Math.random());
    },
    close: () => life.end(),
    [Symbol.asyncDispose]: async () => life.end(),
  };
}

/** Takes a number from 0 to below 1. If all weights are 0, they count as equal. */
export function pickerOf<Item extends { readonly weight: number }>(
  items: readonly Item[],
): (random: number) => Item | undefined {
  let total = 0;
  const ends = items.map(({ weight }) => {
    total += weight;
    return total;
  });
  return (random) => {
    if (total === 0) return items[Math.floor(random * items.length)];
    let [low, high] = [0, ends.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (random * total < (ends[middle] as number)) high = middle;
      else low = middle + 1;
    }
    return items[low];
  };
}
