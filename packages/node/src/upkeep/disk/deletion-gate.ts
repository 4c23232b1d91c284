import { CaucusError, takeSteps } from "@caucus/base";
import {
  AS_MEMBER,
  type Command,
  compareBytes,
  decodeCommand,
  estimateDeletion,
  isBulkDeletion,
  mayEndSessions,
  readStateLevel,
  SpaceMeter,
  STATE_LEVEL,
  UNMETERED_KEYS,
} from "@caucus/kv";
import type { LeaderReply } from "../../requests/write-reply.ts";
import type { MemberContext } from "../member-job.ts";

/** How much is read in one time slice, in `heldBytes`. */
const SLICE_WORK_BYTES: number = 256 * 1024;
/** So long after a deletion is applied, in ms, the members' reports show what it has taken. */
const REPORTED_AFTER_MS = 2_000;
const POLL_MS = 250;

type DeletionGateParts = Pick<MemberContext, "raft" | "signal" | "sleep" | "slices" | "state">;

/**
 * K153: below state level 12, applying ignores the stamp of disk space. So the leader counts the keys
 * of a deletion before it proposes it. It misses those that are put meanwhile.
 */
export class DeletionGate {
  readonly #parts: DeletionGateParts;
  readonly #bytesMax: () => number | undefined;
  /** What admitted deletions need, and the reports of the disks may not show yet. */
  #reservedBytes = 0;
  #isObsolete = false;

  constructor(parts: DeletionGateParts, bytesMax: () => number | undefined) {
    this.#parts = parts;
    this.#bytesMax = bytesMax;
  }

  /** Undefined if the command needs no check. Otherwise resolves to its refusal, if there is one. */
  check(data: Uint8Array, principal?: Uint8Array): Promise<LeaderReply | undefined> | undefined {
    const { state } = this.#parts;
    const bytesMax = this.#bytesMax();
    if (bytesMax === undefined) return undefined;
    this.#isObsolete ||= readStateLevel(state) >= STATE_LEVEL.diskSpace;
    if (this.#isObsolete || (principal && compareBytes(principal, AS_MEMBER) === 0))
      return undefined;
    const { command } = decodeCommand(data);
    if (mayEndSessions(command) || !isBulkDeletion(state, command)) return undefined;
    return this.#reserve(command, bytesMax).catch((thrown: unknown) => ({
      kind: "overloaded",
      limit: CaucusError.from(thrown).message,
    }));
  }

  async #reserve(command: Command, bytesMax: number): Promise<LeaderReply | undefined> {
    const { raft, slices, state } = this.#parts;
    const meter = new SpaceMeter(bytesMax - this.#reservedBytes, true);
    const steps = estimateDeletion(state, command, meter);
    for (let isDone = false; !isDone; )
      ({ isDone } = await slices.call("long", () => takeSteps(steps, SLICE_WORK_BYTES)));
    if (meter.isExceeded) {
      // Only a result can carry the number of keys to another member.
      const { appliedIndex: index, term } = raft.driver.view();
      return { kind: "applied", index, term, result: meter.refusal };
    }
    if (meter.keys <= UNMETERED_KEYS) return undefined;
    // Another deletion may have reserved the space while this one was counted.
    if (this.#reservedBytes + meter.bytes > bytesMax) return await this.#reserve(command, bytesMax);
    this.#reservedBytes += meter.bytes;
    void this.#release(meter.bytes);
    return undefined;
  }

  async #release(bytes: number): Promise<void> {
    const { raft, signal, sleep } = this.#parts;
    // The deletion is in the log after this pause.
    await sleep(POLL_MS);
    const { lastIndex } = raft.driver.view();
    while (!signal.aborted && raft.driver.view().appliedIndex < lastIndex) await sleep(POLL_MS);
    await sleep(REPORTED_AFTER_MS);
    this.#reservedBytes -= bytes;
  }
}
