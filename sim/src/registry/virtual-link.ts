/** The calls of one process to the members, over a network that loses and delays them. */
import { CaucusError } from "@caucus/base";
import { FEED_PAGE, type FeedCursor, type FeedPage, readFeedPage, STATE_LEVEL } from "@caucus/kv";
import { type ClusterLink, unpacked } from "@caucus/registry";
import type { ModelLog, Replica } from "./model-log.ts";
import { MEMBERS, type RegistryWorld } from "./registry-world.ts";

const FEED_WAIT_MS = 2_000;
const CALL_MS_MAX = 1_000;

export interface LinkParts {
  readonly world: RegistryWorld;
  readonly log: ModelLog;
  /** The member that it is, if any. */
  readonly member: number | undefined;
  /** Whether it is an agent that doesn't gossip. */
  readonly isOfFleet?: boolean;
  readonly isReachable: () => boolean;
  /** Runs an event in the calling process. */
  readonly after: (ms: number, event: () => void) => () => void;
  /** Hands a renewal to the leader's process. Returns whether that runs. */
  readonly hear: (node: string | undefined) => boolean;
}

export function virtualLink(parts: LinkParts): ClusterLink {
  const { after, hear, isReachable, log, member, world } = parts;
  const { counters, dice, scheduler } = world;
  /** `serve` runs at the other end, and may answer. */
  const call = <Result>(
    limitMs: number,
    serve: (answer: (result: Result) => void) => void,
    mayBeLate = false,
  ) =>
    new Promise<Result>((resolve, reject) => {
      const cancel = after(limitMs, () => reject(new CaucusError("unavailable", "no answer")));
      const answer = (result: Result): void => {
        if (dice.chance(world.flakiness)) counters.add("lost answer");
        else if (isReachable()) {
          after(dice.uniform(0.1, 3), () => {
            cancel();
            resolve(result);
          });
        }
      };
      if (!isReachable() || dice.chance(world.flakiness)) return;
      const isLate = mayBeLate && dice.chance(2 * world.flakiness);
      if (isLate) counters.add("late write");
      scheduler.after(isLate ? dice.uniform(1_000, 8_000) : dice.uniform(0.1, 3), () =>
        serve(answer),
      );
    });
  return {
    read: ({ cursor }) =>
      call(FEED_WAIT_MS + CALL_MS_MAX, (answer) => {
        const replica = log.replicas[member ?? dice.integer(MEMBERS)] as Replica;
        let isAnswered = false;
        const read = (): void => {
          const page = isAnswered ? undefined : pageOf(replica, cursor, parts.isOfFleet);
          isAnswered = true;
          if (page !== undefined)
            answer({ cluster: "c", page: FEED_PAGE.decode(FEED_PAGE.encode(page)) });
        };
        if (cursor.from === undefined && cursor.index === replica.index) {
          replica.onNext(read);
          scheduler.after(FEED_WAIT_MS, read);
        } else read();
      }),
    write: (command) =>
      command.kind === "restore-node" && world.stateLevel < STATE_LEVEL.recordedRemovals
        ? Promise.reject(new CaucusError("conflict", "it is too new", { reason: "state_level" }))
        : call(
            CALL_MS_MAX,
            (answer) => {
              const index = log.leader === undefined ? undefined : log.commit(command);
              if (index !== undefined) answer(index);
            },
            true,
          ),
    renew: (node) => call(CALL_MS_MAX, (answer) => hear(node) && answer(log.truth.index)),
    latestIndex: () =>
      call(CALL_MS_MAX, (answer) => log.leader !== undefined && answer(log.truth.index)),
  };
}

function pageOf(
  { shared, state }: Replica,
  cursor: FeedCursor,
  isOfFleet = false,
): FeedPage | undefined {
  if (!isOfFleet) return readFeedPage(state, cursor);
  const page = shared.read(state, cursor);
  return page && unpacked(page);
}
