import type { Logger } from "@caucus/base";
import { MemoryRoom } from "../../hooks/memory-room.ts";

/** How long a large message waits before it looks for memory again, in ms. */
export const ROOM_RETRY_MS = 100;

/** Up to this size, messages are not counted: the number of watches already bounds their total. */
export const SMALL_BYTES: number = 16 * 1_024;

/** H51: the memory for large messages, which all watches share. */
export function createEventRoom(logger: Logger): MemoryRoom {
  return new MemoryRoom({
    of: "events that clients have not read",
    bytesMax: 64 * 1_024 * 1_024,
    clientBytesMax: 32 * 1_024 * 1_024,
    idleMsMax: 2_000,
    logger,
    nowMs: () => performance.now(),
  });
}
