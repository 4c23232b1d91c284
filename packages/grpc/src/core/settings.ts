/** The limits of a session, and the SETTINGS frames that carry some of them. */
import type { Frame } from "../wire/frame-reader.ts";
import {
  ConnectionError,
  ERRORS,
  PAYLOAD_BYTES_MAX,
  U31_MAX,
  u32At,
  u32Payload,
} from "../wire/frames.ts";
import { HEADER_BYTES_MAX } from "../wire/hpack.ts";

export interface SessionLimits {
  /** How much the peer may send on a stream that is not read. At least 65,535. */
  readonly streamWindowBytes: number;
  /** A server answers further calls with the status `unavailable`. No client is told to queue them. */
  readonly streamsMax: number;
  /** What all paused streams together may buffer. A stream that gets more is reset. */
  readonly backlogBytesMax: number;
}

export const SESSION_LIMITS: SessionLimits = {
  streamWindowBytes: 65_535,
  streamsMax: 16_384,
  backlogBytesMax: 32 * 1_024 * 1_024,
};

const HEADER_TABLE_SIZE = 1;
const ENABLE_PUSH = 2;
const MAX_CONCURRENT_STREAMS = 3;
const INITIAL_WINDOW_SIZE = 4;
const MAX_FRAME_SIZE = 5;
const MAX_HEADER_LIST_SIZE = 6;
const SETTING_BYTES = 6;

export function ownSettings(isClient: boolean, { streamWindowBytes }: SessionLimits): Uint8Array {
  const settings = [
    isClient ? [ENABLE_PUSH, 0] : [MAX_CONCURRENT_STREAMS, U31_MAX],
    [INITIAL_WINDOW_SIZE, streamWindowBytes],
    [MAX_HEADER_LIST_SIZE, HEADER_BYTES_MAX],
  ];
  return Uint8Array.from(settings.flatMap(([id = 0, value = 0]) => [0, id, ...u32Payload(value)]));
}

/** What one frame of the peer changes. */
export interface PeerSettings {
  hasTableSize: boolean;
  streamsMax: number | undefined;
  windowBytes: number | undefined;
}

/** @throws ConnectionError */
export function readSettings({ bytes, end, start }: Frame): PeerSettings {
  if ((end - start) % SETTING_BYTES !== 0)
    throw new ConnectionError(ERRORS.frameSize, "a setting is cut off");
  const found: PeerSettings = {
    hasTableSize: false,
    streamsMax: undefined,
    windowBytes: undefined,
  };
  for (let at = start; at < end; at += SETTING_BYTES) {
    const id = u32At(bytes, at) >>> 16;
    const value = u32At(bytes, at + 2);
    if (id === HEADER_TABLE_SIZE) found.hasTableSize = true;
    if (id === MAX_CONCURRENT_STREAMS) found.streamsMax = value;
    if (id === INITIAL_WINDOW_SIZE) found.windowBytes = value;
    if (id === INITIAL_WINDOW_SIZE && value > U31_MAX)
      throw new ConnectionError(ERRORS.flowControl, "the first window is too large");
    const isBadSize = id === MAX_FRAME_SIZE && (value < PAYLOAD_BYTES_MAX || value >= 2 ** 24);
    if (isBadSize || (id === ENABLE_PUSH && value > 1))
      throw new ConnectionError(ERRORS.protocol, `setting ${id} is out of range`);
  }
  return found;
}
