import {
  encodeSnapshotHeader,
  type SnapshotHeader,
  type SnapshotOutcome,
  type SnapshotSource,
} from "@caucus/raft";
import { Connection } from "../grpc/connection.ts";
import type { SnapshotPartMessage } from "../messages/proto-types.ts";
import { peerService } from "../messages/service-definitions.ts";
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
  const client = new Connection({ address, key: header.to }, context);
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
  const call = client.ask(peerService.Snapshot, (error, answer) => {
    if (error !== undefined) end("failed", error.message);
    else if (answer?.delivered) end("delivered", "the receiver has the complete snapshot");
    else end("refused", answer?.message || "the receiver gave no reason");
  });
  const sendNext = (): void => {
    const part = nextPart(source);
    if (part instanceof Error) {
      end("failed", part.message);
      return;
    }
    // The receiver answers only after it has verified the whole snapshot.
    watch(part.end ? VERIFY_FACTOR * config.snapshotStallMs : undefined);
    call.write(part, part.end ? undefined : sendNext);
    if (part.end) call.end();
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
