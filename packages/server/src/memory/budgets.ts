import type { Logger } from "@caucus/base";
import { MEMORY } from "@caucus/base/internal";
import type { Standing } from "@caucus/node/internal";
import { MemoryBudget } from "./memory-budget.ts";

const MIB = 1_024 * 1_024;
export const REQUEST_BYTES_MAX: number = 10 * MIB;
/** The etcd port joins all events of a revision, which must fit for any caller and with any sum. */
const CLIENT_EVENT_BYTES = 32 * MIB;

/** The memory that the clients of all protocols share. */
export interface Budgets {
  /** H31: up to four requests of the largest size; half for one client. */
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
  const budget = (of: string, bytesMax: number, options = {}): MemoryBudget =>
    new MemoryBudget({
      of,
      bytesMax,
      clientBytesMax: bytesMax / 2,
      logger,
      nowMs: () => performance.now(),
      ...options,
    });
  const unread = (of: string, bytesMax: number, clientBytesMax = bytesMax / 2): MemoryBudget =>
    budget(of, bytesMax, { clientBytesMax, idleMsMax: 5_000 });
  const requestBytes =
    requestBytesMax === REQUEST_BYTES_MAX ? MEMORY.requests : 4 * requestBytesMax;
  const user = {
    requests: budget("large requests", requestBytes),
    answers: unread("large responses that clients have not read", MEMORY.answers),
    events: unread("events that clients have not read", MEMORY.events, CLIENT_EVENT_BYTES),
    lists: unread("streamed lists", MEMORY.lists),
  };
  const withoutCredential = (): CallerBudgets => ({
    requests: budget("large requests without a credential", MEMORY.anonymous),
    answers: unread("responses to callers without a credential", MEMORY.anonymous),
    events: unread("events for callers without a credential", MEMORY.events, CLIENT_EVENT_BYTES),
    lists: unread(
      "lists for callers without a credential",
      MEMORY.anonymousLists,
      MEMORY.anonymousLists / 4,
    ),
  });
  const [guest, stranger] = [withoutCredential(), withoutCredential()];
  for (const use of ["requests", "answers", "lists"] as const) guest[use].lender = user[use];
  return {
    ...user,
    strangers: stranger.answers,
    gathered: { bytes: 0, bytesMax: MEMORY.gathered },
    cachedBytesMax: MEMORY.cachedAnswers,
    of: { user, guest, stranger },
  };
}
