import { CaucusError, type Scheduler } from "@caucus/base";
import { ASKS_OTHERS_HEADER, RETRY_FOR_HEADER, type ReadOptions } from "@caucus/node";
import { CUT_OFF_MS } from "../defaults.ts";
import type { RouteReply } from "../http/exchange.ts";
import type { ServerConfig } from "../options.ts";
import { LeaderContact } from "./leader-contact.ts";
import { Sights } from "./sights.ts";

const NEW_SIGHT = "the rights have changed";

/** What a request needs of its member's contact with the leader. A local read needs none. */
export interface LeaderNeed extends Pick<ReadOptions, "consistency" | "maxStaleMs"> {
  /** For how long after the loss of the leader it goes on. Default: until the member is cut off. */
  readonly leaderlessMsMax?: number;
}

export interface WaitRules extends LeaderNeed {
  readonly waitMs: number;
  /** It also ends, without an error, when the copy of the registry is cut off or no longer is. */
  readonly followsRegistry?: boolean;
  /** H186: names what its client may see. The wait counts as ended by itself if that changes or fails. */
  readonly sight?: (() => Promise<string | undefined>) | undefined;
}

interface Host {
  readonly config: ServerConfig;
  readonly stopping: AbortSignal;
}

/** H156: every wait of a request ends with its time, its client, the server, and its member's leader. */
export class Waits {
  readonly contact: LeaderContact;
  readonly #scheduler: Scheduler;
  readonly #sights: Sights;
  /** What ends each wait that follows the registry. */
  readonly #ofRegistry = new Set<() => void>();
  readonly #needingLeader = new Set<(leaderlessMs: number) => void>();
  /** A handler runs a second time if there was no memory for its response. */
  readonly #waited = new WeakSet<RouteReply>();

  constructor({ config, stopping }: Host) {
    this.contact = new LeaderContact(config.service, config.cutOffMs ?? CUT_OFF_MS, stopping);
    this.#scheduler = config.slices;
    this.#sights = new Sights(
      () => config.access?.auth.version ?? config.registry?.rightsVersion?.(),
      config.slices,
    );
    this.contact.onLook(() => {
      const { leaderlessMs = 0 } = this.contact;
      if (leaderlessMs < this.contact.cutOffMs) return;
      for (const judge of this.#needingLeader) judge(leaderlessMs);
    });
    const unsubscribe = config.registry?.registry.subscribe(({ isReload }) => {
      if (isReload) for (const end of this.#ofRegistry) end();
    });
    stopping.addEventListener("abort", () => unsubscribe?.());
  }

  /**
   * Runs `wait` with a signal that is aborted when it must end. Resolves with whether it has ended by
   * itself, and rejects like {@link whileLed}. A request waits only once.
   */
  async run(
    reply: RouteReply,
    rules: WaitRules,
    wait: (signal: AbortSignal) => Promise<void>,
  ): Promise<boolean> {
    if (this.#waited.has(reply)) return true;
    this.#waited.add(reply);
    const ended = new AbortController();
    const end = (): void => ended.abort("ended");
    const timer = setTimeout(end, rules.waitMs);
    const { context } = reply.request;
    if (rules.followsRegistry) this.#ofRegistry.add(end);
    context.endWithConnection();
    context.onEnd(end);
    context.onClose(end);
    const unfollow = rules.sight && this.#sights.follow(rules.sight, () => ended.abort(NEW_SIGHT));
    try {
      await this.whileLed(reply, rules, () => wait(ended.signal));
      return !ended.signal.aborted || ended.signal.reason === NEW_SIGHT;
    } catch (thrown) {
      end();
      throw thrown;
    } finally {
      clearTimeout(timer);
      unfollow?.();
      this.#ofRegistry.delete(end);
      // H183: the limits on waits bound this queue.
      await this.#scheduler.call("waking", () => {});
    }
  }

  /**
   * Rejects with CaucusError `no_leader` once the member has been without one for too long, and leaves
   * `work` to end by itself. An agent is told as soon as the member is cut off.
   */
  whileLed<Result>(
    reply: RouteReply | undefined,
    { consistency, leaderlessMsMax = 0, maxStaleMs }: LeaderNeed,
    work: () => Promise<Result>,
  ): Promise<Result> {
    if (consistency === "local" && maxStaleMs === undefined) return work();
    const isOfAgent = reply?.request.headers[ASKS_OTHERS_HEADER] !== undefined;
    const limitMs = Math.max(
      this.contact.cutOffMs,
      maxStaleMs ?? 0,
      isOfAgent ? 0 : leaderlessMsMax,
    );
    return new Promise((resolve, reject) => {
      const judge = (leaderlessMs: number): void => {
        if (leaderlessMs < limitMs) return;
        this.#needingLeader.delete(judge);
        const leftMs = Math.max(0, Math.round(leaderlessMsMax - leaderlessMs));
        if (isOfAgent && !reply.raw.headersSent) reply.header(RETRY_FOR_HEADER, leftMs);
        const message = `this member has had no leader for ${Math.round(leaderlessMs)} ms; ask another one`;
        reject(new CaucusError("no_leader", message));
      };
      const { leaderlessMs = 0 } = this.contact;
      if (leaderlessMs >= limitMs) return judge(leaderlessMs);
      void work()
        .then(resolve, reject)
        .then(() => this.#needingLeader.delete(judge));
      this.#needingLeader.add(judge);
    });
  }
}
