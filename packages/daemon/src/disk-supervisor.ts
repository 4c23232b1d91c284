/**
 * N154: a member outlasts a disk that is full or read-only. After a failed write, only opening the
 * database again tells what is on the disk. So the member is stopped, and started anew within the
 * same process once its directory can be written.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger, parseAddress } from "@caucus/base";
import { ExitError, exitNameOf, inodesText, withInodes } from "@caucus/cli-base";
import { startStandbyServer } from "@caucus/http";
import { diskRefusal, isDataDirectory, makeWritable } from "@caucus/node";
import { listenersOf } from "./options/resolve-addresses.ts";
import type { MemberSettings, RunningMember, StartMember } from "./options/settings.ts";

/** Pause before each try, in ms. It doubles with every start that fails for lack of room. */
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 8_000;

/** Makes the members of `start` wait for their disk instead of failing. */
export function supervisingDisk(start: StartMember): StartMember {
  return async (settings, logger) => {
    const { dataDirectory } = settings.node;
    if (dataDirectory === undefined) return start(settings, logger);
    const attempt = (): Promise<RunningMember | Error> =>
      start(settings, logger).catch((error: Error) => {
        // At a first start, somebody is watching, and has probably chosen the wrong directory.
        if (diskRefusal(error) === undefined || !isDataDirectory(dataDirectory))
          throw withInodes(dataDirectory, error);
        return error;
      });
    return new DiskSupervisor({ attempt, dataDirectory, logger, settings }, await attempt());
  };
}

interface DiskSupervisorParts {
  /** Starts the member. Resolves to an error if the disk does not allow that. */
  readonly attempt: () => Promise<RunningMember | Error>;
  readonly dataDirectory: string;
  readonly settings: MemberSettings;
  readonly logger: Logger;
}

class DiskSupervisor implements RunningMember {
  readonly failed: Promise<ExitError>;
  readonly progress: RunningMember["progress"];
  readonly #parts: DiskSupervisorParts;
  readonly #stopping = new AbortController();
  #member: RunningMember | undefined;
  #restarting: Promise<void> | undefined;
  #fail: (error: ExitError) => void = () => {};

  constructor(parts: DiskSupervisorParts, first: RunningMember | Error) {
    this.#parts = parts;
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
    this.progress = first instanceof Error ? undefined : first.progress;
    if (first instanceof Error) this.#restartAfter(first);
    else this.#follow(first);
  }

  get storage(): string | undefined {
    return this.#member?.storage;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#restarting;
    await this.#member?.stop();
  }

  #follow(member: RunningMember): void {
    this.#member = member;
    void member.failed.then((error) => {
      if (diskRefusal(error) === undefined) this.#fail(error);
      else if (!this.#stopping.signal.aborted) this.#restartAfter(error);
    });
  }

  #restartAfter(cause: Error): void {
    this.#restarting = this.#restart(cause).catch((thrown: unknown) => {
      this.#fail(new ExitError(exitNameOf(thrown), CaucusError.from(thrown).message, thrown));
    });
  }

  async #restart(cause: Error): Promise<void> {
    const failed = this.#member;
    this.#member = undefined;
    await failed?.stop();
    let outcome: RunningMember | Error = cause;
    for (let ms = RETRY_MS; outcome instanceof Error; ms = Math.min(2 * ms, RETRY_MS_MAX)) {
      await this.#standBy(outcome, ms);
      if (this.#stopping.signal.aborted) return;
      outcome = await this.#parts.attempt();
    }
    this.#parts.logger.info("the disk can be written again, and the node is back");
    this.#follow(outcome);
  }

  /** Answers health checks until the directory can be written, or the member is stopped. */
  async #standBy(cause: Error, pauseMs: number): Promise<void> {
    const { dataDirectory, logger, settings } = this.#parts;
    const { healthAddress, security } = settings.http;
    const { signal } = this.#stopping;
    const reason = `the disk of this node is ${diskRefusal(cause)}${inodesText(dataDirectory)}: the node serves nothing, and starts again by itself once it can write`;
    logger.error(reason, { dataDir: dataDirectory, error: cause.message });
    const servers = [];
    try {
      const api = listenersOf(settings.addresses).api.flatMap((one) => parseAddress(one) ?? []);
      for (const addresses of healthAddress ? [api, [healthAddress]] : [api])
        servers.push(await startStandbyServer({ addresses, reason, security }));
      do await sleep(pauseMs, undefined, { signal }).catch(() => {});
      while (!signal.aborted && !(await makeWritable(dataDirectory)));
    } finally {
      await Promise.all(servers.map((server) => server.close()));
    }
  }
}
