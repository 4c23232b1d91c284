import { once } from "node:events";
import { answerLength, type LoadResult, open, resultOf, writeRequest } from "../load/http-load.ts";
import type { Pace } from "../load/lockstep.ts";
import type { System, SystemNode } from "../systems/system.ts";

const EVENT_MS_MAX = 10_000;

/**
 * One client writes at the leader and watches the key on a follower. It writes again only when it has
 * both the answer and the event, so that no later write helps an event along. The latencies run from
 * the answer to the event, and are negative if the event is first.
 */
export async function runWatchedWrites(
  { nodes, requests }: System,
  value: string,
  timing: { durationMs: number; warmUpMs: number; began?: () => void; pace?: Pace | undefined },
): Promise<LoadResult> {
  const [leader, follower] = nodes as [SystemNode, SystemNode];
  const [writer, watcher] = await Promise.all([open(leader), open(follower)]);
  const arrival = (socket: typeof writer, isWhole: (bytes: Buffer) => boolean): Promise<number> =>
    new Promise((resolve, reject) => {
      let received = Buffer.alloc(0);
      const late = setTimeout(() => reject(new Error(`received only ${received}`)), EVENT_MS_MAX);
      socket.on("data", (chunk: Buffer) => {
        received = Buffer.concat([received, chunk]);
        if (!isWhole(received)) return;
        resolve(performance.now());
        clearTimeout(late);
        socket.removeAllListeners("data");
      });
    });
  const run = async (durationMs: number): Promise<LoadResult> => {
    const [beganMs, delaysMs] = [performance.now(), [] as number[]];
    const { pace = async (_, hasTime) => hasTime } = timing;
    while (await pace(0, performance.now() < beganMs + durationMs)) {
      writeRequest(writer, leader, requests.write("watched", value));
      const [answerMs, eventMs] = await Promise.all([
        arrival(writer, (bytes) => bytes.length === answerLength(bytes)),
        arrival(watcher, (bytes) => bytes.includes('"value":')),
      ]);
      delaysMs.push(eventMs - answerMs);
    }
    return resultOf(delaysMs, beganMs);
  };
  try {
    writeRequest(watcher, follower, requests.watch("watched"));
    await once(watcher, "data");
    await run(timing.warmUpMs);
    timing.began?.();
    return await run(timing.durationMs);
  } finally {
    // The caller first looks at what the load has cost.
    setImmediate(() => {
      for (const socket of [writer, watcher]) socket.destroy();
    });
  }
}
