import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import type { LongResponse, RequestContext, Transport } from "@caucus/server";
import type { Status } from "./status.ts";

/** Smaller messages are not counted in the budgets: the number of calls bounds their total. */
export const SMALL_BYTES: number = 4 * 1_024;

/** A message in the binary format. The pieces are shared, and must not be changed. */
export type Encoded = readonly Uint8Array[];

/** One call, whether it has come over gRPC or through the JSON gateway. */
export interface Exchange extends Pick<Transport, "socket" | "timeoutMs"> {
  /** About how many bytes it sends for each byte of a message, rounded up. */
  readonly growth: number;
  readonly transport: "grpc" | "gateway";
  readonly bearer: string | undefined;
  /** Whether the client wants an error from a node that has no leader. */
  readonly wantsLeader: boolean;
  readonly isOpen: boolean;
  /** The failure with which this member has ended the call, if it has. */
  readonly endStatus: Status | undefined;
  /** Whether much is waiting for the client to read it. */
  readonly isBusy: boolean;
  /** Call this before the first read. The exchange closes the context when the call is over. */
  attach(context: RequestContext): void;
  /**
   * The next message; undefined once the client sends no more. One read at a time. The client must
   * begin soon if it `isOnly`, and whatever follows that request is dropped.
   * @throws Status if the message is malformed or too large
   */
  read<Schema extends DescMessage>(
    schema: Schema,
    isOnly?: boolean,
  ): Promise<MessageShape<Schema> | undefined>;
  /** `taken` is called when the connection has taken the message or has closed, but not at once. */
  send(schema: DescMessage, message: Encoded, taken?: () => void): void;
  /** Sends the only answer and ends. */
  answer(schema: DescMessage, message: Encoded): void;
  /**
   * Sends the only answer, which has so many `bytes`, as fast as the client reads. Its pieces must be
   * whole fields. If the call ends before the last one, the client sees it break off.
   */
  answerInParts(schema: DescMessage, answer: LongResponse, bytes: number): Promise<void>;
  /** Does nothing if the call has ended already. */
  end(status?: Status): void;
  /** Ends the call at once, even if its client has not read all of it. */
  cut(status: Status): void;
  /** Ends a call that has not been executed, so that the client tries another node if it can. */
  turnAway(status: Status): void;
}

export function sizeOf(message: Encoded): number {
  let bytes = 0;
  for (const piece of message) bytes += piece.length;
  return bytes;
}
