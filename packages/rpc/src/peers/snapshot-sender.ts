import {
  encodeSnapshotHeader,
  type SnapshotHeader,
  type SnapshotOutcome,
  type SnapshotSource,
} from "@caucus/raft";
import type { ClientWritableStream } from "@grpc/grpc-js";
import { dial } from "../grpc/dial.ts";
import { describeFailure } from "../grpc/grpc-status.ts";
import type { SnapshotAnswerMessage, SnapshotPartMessage } from "../grpc/proto-types.ts";
import { peerService } from "../grpc/service-definitions.ts";
import type { LinkContext } from "./peer-link.ts";

/** The receiver may take this many times the stall limit to verify a complete snapshot. */
const VERIFY_FACTOR = 6;

/** A snapshot that is being sent. */
export interface SnapshotSending {
  /** Ends the transfer as `failed`, unless it is over already. */
  cancel(): void;
}

/**
 * Sends a snapshot over its own connection, so that Raft messages are never stuck behind it. Reads
 * each chunk from the source once the socket has taken the previous one. Calls `done` once, after
 * the source is closed, but never before this function returns.
 */
export function startSnapshotSending(
  address: string,
  header: SnapshotHeader,
  source: SnapshotSource,
  context: Pick<LinkContext, "config" | "logger" | "reach" | "security">,
  done: (outcome: SnapshotOutcome) => void,
): SnapshotSending {
  const { config, logger } = context;
  const client = dial({ address, key: header.to }, context);
  const { path, requestSerialize, responseDeserialize } = peerService.Snapshot;
  let ended = false;
  let stall: NodeJS.Timeout | undefined;

  const end = (outcome: SnapshotOutcome, why: string): void => {
    if (ended) return;
    ended = true;
    clearTimeout(stall);
    call.cancel();
    client.close();
    source.close();
    const { index } = header.meta;
    logger.info("finished sending a snapshot", { peer: header.to, address, index, outcome, why });
    setImmediate(() => done(outcome));
  };
  const watch = (stallMs: number = config.snapshotStallMs): void => {
    clearTimeout(stall);
    stall = setTimeout(
      () => end("failed", `the receiver accepted nothing for ${stallMs} ms`),
      stallMs,
    );
  };
  const answered = (error: Error | null, answer?: SnapshotAnswerMessage): void => {
    if (error !== null) end("failed", describeFailure(error, address));
    else if (answer?.delivered) end("delivered", "the receiver has the complete snapshot");
    else end("refused", answer?.message || "the receiver gave no reason");
  };
  const call: ClientWritableStream<SnapshotPartMessage> = client.makeClientStreamRequest(
    path,
    requestSerialize,
    responseDeserialize,
    answered,
  );
  call.on("error", (error) => end("failed", describeFailure(error, address)));
  const sendNext = (error?: Error | null): void => {
    if (ended) return;
    const part = error ?? nextPart(source);
    if (part instanceof Error) {
      end("failed", part.message);
      return;
    }
    // The receiver answers only after it has verified the whole snapshot.
    watch(part.end ? VERIFY_FACTOR * config.snapshotStallMs : undefined);
    if (part.end) call.end(part);
    else call.write(part, sendNext);
  };
  watch();
  call.write({ header: encodeSnapshotHeader(header) }, sendNext);
  return { cancel: () => end("failed", "cancelled") };
}

function nextPart(source: SnapshotSource): SnapshotPartMessage | Error {
  try {
    const chunk = source.next();
    return chunk === undefined ? { end: true } : { chunk };
  } catch (thrown) {
    return thrown instanceof Error ? thrown : new Error(String(thrown));
  }
}
