/** What both ends of a connection between nodes keep to. */
import { CaucusError } from "@caucus/base";
import type { GrpcConnectionOptions } from "@caucus/grpc";
import type { RpcConfig } from "../rpc-config.ts";

/** Limit on bytes in flight on a stream. A snapshot to a distant member needs this much. */
const WINDOW_BYTES: number = 4 * 1024 * 1024;

/** T33: by default, a member has closed a connection without calls before it would be pinged. */
const IDLE_INTERVALS = 12;

export function connectionOptions(config: RpcConfig): GrpcConnectionOptions {
  return {
    streamWindowBytes: WINDOW_BYTES,
    // A member makes one call at a time on a connection, so only one of its streams is ever paused.
    backlogBytesMax: WINDOW_BYTES,
    streamsMax: config.concurrentStreamsMax,
    writeBytes: config.unsentBytesMax,
    keepAlive: {
      intervalMs: config.keepAliveMs,
      timeoutMs: config.keepAliveTimeoutMs,
      idleIntervalMs: IDLE_INTERVALS * config.keepAliveMs,
      slackMs: config.keepAliveMs / 4,
    },
  };
}

export function tooLarge(bytesMax: number): CaucusError {
  return new CaucusError("overloaded", `a message exceeds the size limit of ${bytesMax} bytes`);
}

/** Returns the message, or the error that ends its call. */
export function decodeMessage<Message>(
  decode: (bytes: Uint8Array) => Message,
  bytes: Uint8Array,
  isCompressed: boolean,
): Message | CaucusError {
  if (isCompressed) return new CaucusError("unsupported", "compressed messages are not read");
  try {
    return decode(bytes);
  } catch (thrown) {
    const why = CaucusError.from(thrown).message;
    return new CaucusError("internal", `a message can't be decoded: ${why}`);
  }
}
