import type { WriteQuery } from "@caucus/api";
import type { CallOptions } from "../client-config.ts";
import type { LoopRequest, RequestLoop } from "../requests/request-loop.ts";

export interface WriteOptions extends CallOptions {
  /** The write fails with `lock_lost` unless this token holds this lock when it is applied. */
  readonly lock?: { readonly name: string; readonly token: number } | undefined;
  /** For programs that number their writes themselves. `client.session()` does that for you. */
  readonly session?:
    | { readonly id: number; readonly sequence: number; readonly lowestUnanswered?: number }
    | undefined;
}

/** Sends a write: as it is, or as the next one of a session. */
export type Writer = <Answer>(
  request: LoopRequest<Answer>,
  options?: WriteOptions,
) => Promise<Answer>;

export function plainWriter(loop: RequestLoop): Writer {
  return (request, { lock, session, ...call } = {}) => {
    // As texts, missing fields are refused by the node. Left out, they would turn its checks off.
    const query: WriteQuery = {
      ...(lock !== undefined && { lock: lock?.name, token: `${lock?.token}` }),
      ...(session !== undefined && {
        session: `${session.id}`,
        sequence: `${session.sequence}`,
        lowest_unanswered: session.lowestUnanswered?.toString(),
      }),
    };
    return loop.run({ ...request, query, safety: session ? "session" : request.safety }, call);
  };
}

/** A lease, or its id. */
export type LeaseName = string | { readonly id: string };

export function idOfLease(lease: LeaseName | undefined): string | undefined {
  return typeof lease === "object" ? `${lease?.id}` : lease;
}
