import type { Logger } from "@caucus/base";
import type { Standing } from "@caucus/node/internal";
import { MemoryBudget } from "./memory-budget.ts";

const MIB = 1_024 * 1_024;

/** The memory that the clients of all protocols share. */
export interface Budgets {
  /** H31: four requests of the largest size, of which at most two may come from one client. */
  readonly requests: MemoryBudget;
  /** H29: answers that clients have not read; about 16 full pages of a list. */
  readonly answers: MemoryBudget;
  /** H51: large messages of watches that clients have not read. */
  readonly events: MemoryBudget;
  /** H43: a slot of two pages for each long answer that is being built or sent. */
  readonly lists: MemoryBudget;
  /** H104: answers to strangers. */
  readonly strangers: MemoryBudget;
  /** @internal What long answers hold beyond their slots. Nobody waits for it: they are streamed instead. */
  readonly gathered: { bytes: number; readonly bytesMax: number };
  /** @internal H150: of the answers that are kept for equal requests. */
  readonly cachedBytesMax: number;
  /** @internal H104: the budgets that a caller draws on. Those above are the users'. */
  readonly of: Readonly<Record<Standing, CallerBudgets>>;
}

type CallerBudgets = Pick<Budgets, "requests" | "answers" | "events" | "lists">;

export function createBudgets(requestBytesMax: number, logger: Logger): Budgets {
  const budget = (of: string, bytesMax: number, idle = {}): MemoryBudget =>
    new MemoryBudget({
      of,
      bytesMax,
      clientBytesMax: bytesMax / 2,
      logger,
      nowMs: () => performance.now(),
      ...idle,
    });
  const unread = (of: string, bytesMax: number): MemoryBudget =>
    budget(of, bytesMax, { idleMsMax: 5_000 });
  const user = {
    requests: budget("large requests", 4 * requestBytesMax),
    answers: unread("large responses that clients have not read", 64 * MIB),
    events: unread("events that clients have not read", 64 * MIB),
    lists: unread("streamed lists", 64 * MIB),
  };
  const withoutCredential = (): CallerBudgets => ({
    requests: budget("large requests without a credential", 8 * MIB),
    answers: unread("responses to callers without a credential", 8 * MIB),
    // The etcd port joins all events of a revision, which must fit for a guest as for a user.
    events: unread("events for callers without a credential", 64 * MIB),
    lists: unread("lists for callers without a credential", 8 * MIB),
  });
  const [guest, stranger] = [withoutCredential(), withoutCredential()];
  for (const use of ["requests", "answers", "lists"] as const) guest[use].lender = user[use];
  return {
    ...user,
    strangers: stranger.answers,
    gathered: { bytes: 0, bytesMax: 64 * MIB },
    cachedBytesMax: 16 * MIB,
    of: { user, guest, stranger },
  };
}
