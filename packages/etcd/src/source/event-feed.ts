import { CaucusError } from "@caucus/base";
import { CallError } from "@caucus/grpc";
import type { FollowedSource } from "@caucus/node";
import { CODES } from "../calls/status.ts";
import { type Event, Event_EventType } from "../generated/mvcc_pb.ts";
import { Watch, type WatchResponse } from "../generated/rpc_pb.ts";
import { NO_BOUND } from "../services/auth/permissions.ts";
import { entryOf } from "./entries.ts";
import type { EtcdCalls } from "./etcd-calls.ts";

/** One watch of all keys of a running etcd, which is opened again after a failure. */
export class EventFeed {
  readonly #calls: EtcdCalls;
  #watch: AsyncGenerator<WatchResponse, undefined> | undefined;
  /** Those of a revision whose last fragment has not come yet. */
  #begun: readonly Event[] = [];

  constructor(calls: EtcdCalls) {
    this.#calls = calls;
  }

  /** `after` must be the revision of the last answer, and etcd must have a later one. */
  async changesAfter(after: number): ReturnType<FollowedSource["changesAfter"]> {
    const events = await this.#calls.attempt(() =>
      this.#wholeRevisions(after).catch(async (thrown: unknown) => {
        await this.#watch?.return(undefined);
        [this.#watch, this.#begun] = [undefined, []];
        throw thrown;
      }),
    );
    let revision = after;
    const changes = events.map(({ kv, type }) => {
      const next = Number(kv?.modRevision);
      // Each revision of etcd has an event.
      if (kv === undefined || next <= after || (next !== revision && next !== revision + 1))
        throw new CaucusError("internal", `the source has sent revision ${next} after ${revision}`);
      revision = next;
      return type === Event_EventType.DELETE ? { key: kv.key, record: undefined } : entryOf(kv);
    });
    return { changes, revision };
  }

  async #wholeRevisions(after: number): Promise<readonly Event[]> {
    const value = {
      key: NO_BOUND,
      rangeEnd: NO_BOUND,
      startRevision: BigInt(after + 1),
      fragment: true,
    };
    const requestUnion = { case: "createRequest", value } as const;
    this.#watch ??= this.#calls.connection.stream(Watch.method.watch, { requestUnion });
    for (;;) {
      const { value: answer } = await this.#watch.next();
      if (answer === undefined || answer.canceled) throw endOf(answer);
      const events = this.#begun.concat(answer.events);
      const open = answer.fragment ? events.at(-1)?.kv?.modRevision : undefined;
      const whole = events.findLastIndex(({ kv }) => kv?.modRevision !== open) + 1;
      this.#begun = events.slice(whole);
      if (whole > 0) return events.slice(0, whole);
    }
  }
}

function endOf(answer: WatchResponse | undefined): CallError {
  if (answer === undefined)
    return new CallError({ code: CODES.unavailable, message: "its watch has ended" });
  const { cancelReason, compactRevision } = answer;
  if (compactRevision === 0n)
    return new CallError({ code: CODES.permissionDenied, message: cancelReason });
  const message = `it was compacted to revision ${compactRevision}, before the import had its changes`;
  return new CallError({ code: CODES.outOfRange, message });
}
