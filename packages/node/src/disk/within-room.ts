import type { Clock } from "@caucus/base";
import type { PeerHandler, SnapshotReceiver } from "@caucus/raft";
import { type DiskSpace, isShortOfRoom } from "@caucus/storage";

/** After a snapshot did not fit, the next one is refused for so long, in ms, unless room is made. */
const RETRY_MS = 10_000;

/**
 * N153: a snapshot is stored beside the state that it replaces, and its size is not known before.
 * The returned handler gives one up before it takes the last room on the disk.
 */
export function withinRoom(handler: PeerHandler, space: DiskSpace, clock: Clock): PeerHandler {
  let retryMs = -Infinity;
  const limited = (receiver: SnapshotReceiver): SnapshotReceiver => {
    // An engine may store everything twice for a while, and needs room to remove it again.
    let leftBytes = space.reading.free.bytes / 4;
    return {
      finish: (done) => receiver.finish(done),
      abort() {
        receiver.abort();
        if (isShortOfRoom(space.reading.state)) space.reclaim();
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
    receive: (messages) => handler.receive(messages),
    refused: (from, why) => handler.refused(from, why),
    snapshotReceived: (header, install) => handler.snapshotReceived(header, install),
    receiveSnapshot(header) {
      if (isShortOfRoom(space.reading.state) && clock.monotonicMs() < retryMs) return undefined;
      const receiver = handler.receiveSnapshot(header);
      return receiver && limited(receiver);
    },
  };
}
