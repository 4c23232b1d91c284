import type { Clock } from "@caucus/base";
import { entriesBytes, type Message, type PeerHandler, type SnapshotReceiver } from "@caucus/raft";
import { type DiskReading, type DiskSpace, isShortOfRoom } from "@caucus/storage";

/** After a snapshot did not fit, the next one is refused for so long, in ms, unless room is made. */
const RETRY_MS = 10_000;

/**
 * The share of the free room that entries may bring between two looks at the disk. An entry is stored
 * in the log and in the state, and an engine may store each of them twice for a while.
 */
const ENTRIES_SHARE_MAX = 1 / 8;
/** Looks at the disk can fail, so without a new reading, the last one counts anew after this many ms. */
const READING_LIFE_MS = 1_000;

/**
 * Keeps what a leader sends from taking the last room on the disk.
 *
 * N153: a snapshot is stored beside the state that it replaces, and its size is not known before. The
 * returned handler gives one up in time.
 */
export function withinRoom(handler: PeerHandler, space: DiskSpace, clock: Clock): PeerHandler {
  const fits = entryGate(space, clock);
  let retryMs = -Infinity;
  const limited = (receiver: SnapshotReceiver): SnapshotReceiver => {
    // An engine may store everything twice for a while, and needs room to remove it again.
    let leftBytes = space.reading.free.bytes / 4;
    return {
      finish: (done) => receiver.finish(done),
      abort() {
        receiver.abort();
        if (isShortOfRoom(space.reading.state)) space.reclaim({ mayReopen: false });
      },
      write(chunk, done) {
        leftBytes -= chunk.length;
        if (leftBytes >= 0 || space.reading.state !== "exhausted") {
          receiver.write(chunk, done);
          return;
        }
        retryMs = clock.monotonicMs() + RETRY_MS;
        done(new Error("the snapshot does not fit on the disk"));
      },
    };
  };
  return {
    receive: (messages) => handler.receive(messages.filter(fits)),
    refused: (from, why) => handler.refused(from, why),
    snapshotReceived: (header, install) => handler.snapshotReceived(header, install),
    receiveSnapshot(header) {
      if (isShortOfRoom(space.reading.state) && clock.monotonicMs() < retryMs) return undefined;
      const receiver = handler.receiveSnapshot(header);
      return receiver && limited(receiver);
    },
  };
}

/**
 * N155: a follower that catches up is sent entries faster than it looks at its disk. It drops those
 * that may not fit, as a network might, and the leader sends them again.
 */
function entryGate(space: DiskSpace, clock: Clock): (message: Message) => boolean {
  let reading: DiskReading | undefined;
  let untilMs = 0;
  let leftBytes = 0;
  return (message) => {
    if (message.kind !== "append" || message.entries.length === 0) return true;
    const nowMs = clock.monotonicMs();
    if (space.reading !== reading || nowMs >= untilMs) {
      reading = space.reading;
      untilMs = nowMs + READING_LIFE_MS;
      leftBytes = reading.free.bytes * ENTRIES_SHARE_MAX;
    }
    // The first append always passes, because it may hold the deletes that make room.
    if (leftBytes < 0) return false;
    leftBytes -= entriesBytes(message.entries);
    return true;
  };
}
