/** Sends requests about ranges to the nodes of one cluster, and shows each answer to the checker. */
import { CaucusError } from "@caucus/base";
import { type Command, decodeCommand, openDeletion, openEnvelope } from "@caucus/kv";
import type { ReadOptions, WriteOptions, WriteResult } from "@caucus/node";
import type { ClusterId, RaftDriver } from "@caucus/raft";
import type { ReferenceState } from "../../raft/reference-state.ts";
import { type RangeReading, WholeDeletions } from "../checkers/whole-deletions.ts";
import type { NodesCluster } from "../node-machine.ts";
import type { NodeProcess } from "../node-process.ts";
import type { RangeRead } from "./range-reads.ts";

/** A node has this long after a timeout to say so, in ms. */
const ANSWER_MS = 500;

export class RangeRequests {
  readonly cluster: ClusterId;
  readonly reference: ReferenceState;
  /** Until this virtual time, no leader appends a slice. */
  nextSliceMs = 0;
  readonly #world: NodesCluster;
  readonly #checker: WholeDeletions;

  constructor(world: NodesCluster, cluster: ClusterId, reference: ReferenceState) {
    this.#world = world;
    this.cluster = cluster;
    this.reference = reference;
    const report = (message: string): void => world.suite.report("Whole Deletions", message);
    this.#checker = new WholeDeletions(report, reference);
  }

  /** The running nodes of the cluster. What an old copy of a directory does is not judged. */
  processes(): readonly NodeProcess[] {
    return this.#world.machines.flatMap(({ process }) =>
      process && this.#isOwn(process) ? [process] : [],
    );
  }

  /** A few keys would be gone within two round trips. So the driver refuses a slice that comes too soon. */
  slowDown(driver: RaftDriver, pauseMs: () => number): void {
    const { scheduler } = this.#world;
    const propose = driver.propose.bind(driver);
    driver.propose = (data, deadlineMs, done, ...rest): void => {
      if (decodeCommand(openEnvelope(data).command).command.kind === "continue-deletion") {
        if (scheduler.nowMs < this.nextSliceMs) {
          done({ kind: "overloaded", limit: "the simulation lets no slice through yet" });
          return;
        }
        this.nextSliceMs = scheduler.nowMs + pauseMs();
      }
      propose(data, deadlineMs, done, ...rest);
    };
  }

  async write(
    process: NodeProcess,
    command: Command,
    options: WriteOptions & { readonly timeoutMs: number },
  ): Promise<WriteResult | Error> {
    const { counters } = this.#world;
    const { fencing } = options;
    const logged = fencing ? ({ kind: "fenced", ...fencing, command } as Command) : command;
    this.#checker.sent(logged);
    const answer = await this.#call(process, options, () => process.write(command, options));
    if (!this.#isOwn(process)) return answer;
    if (answer instanceof Error) {
      // A refusal of the state is not applied either, but has had its entry.
      const isLate = answer instanceof CaucusError && answer.code === "timeout";
      if (isLate && answer.outcome === "not_applied") this.#checker.notApplied(logged);
      return answer;
    }
    this.#checker.written(command, answer);
    const { index, result } = answer;
    const begun = this.reference.deletionAt(index)?.revision;
    if (begun === result.revision && this.reference.deletionAt(index - 1) === undefined)
      counters.add("caller of a deletion answered");
    return answer;
  }

  async read(
    process: NodeProcess,
    { ask, name }: RangeRead,
    options: ReadOptions & { readonly timeoutMs: number },
  ): Promise<RangeReading | Error> {
    const isLatest = options.consistency !== "local" && options.revision === undefined;
    const revisionMin = isLatest ? this.#checker.revision : 0;
    const open = openDeletion(process.stateImage);
    const answer = await this.#call(process, options, () => ask(process.member.service, options));
    if (answer instanceof Error || !this.#isOwn(process)) return answer;
    this.#checker.read(`${name} on node ${process.label}`, answer, revisionMin);
    if (open !== undefined) this.#world.counters.add("read beside a deletion");
    return answer;
  }

  async #call<Result>(
    process: NodeProcess,
    { timeoutMs }: { readonly timeoutMs: number },
    ask: () => Promise<Result>,
  ): Promise<Result | Error> {
    const { scheduler, suite } = this.#world;
    const answer = await process.call(timeoutMs + ANSWER_MS, ask).catch((error: Error) => error);
    if (answer instanceof CaucusError && answer.code === "internal")
      suite.report("No Exception", `node ${process.label}: ${answer.message}`);
    // The reference learns of a commit only when the event has ended.
    await new Promise<void>((go) => void scheduler.after(0, go));
    return answer;
  }

  #isOwn({ copiedMs, identity }: NodeProcess): boolean {
    return identity.cluster === this.cluster && copiedMs === undefined;
  }
}
