import { type Logger, MEMORY } from "@caucus/base";
import type { Standing } from "@caucus/node";
import { REQUEST_BYTES_MAX } from "../defaults.ts";
import { clientShareOf } from "../limits/client-shares.ts";
import { MemoryBudget } from "./memory-budget.ts";

const MIB = 1_024 * 1_024;
/** The etcd port joins all events of a revision, which must fit for any caller and with any sum. */
const CLIENT_EVENT_BYTES = 32 * MIB;
/** What one view, and one slot, count for in their budgets. */
export const VIEW_BYTES: number = 64 * 1_024;
export const SLOT_BYTES: number = 4 * MIB;
/** What an agent holds in its streams and buffers for one slow download, as measured. */
export const FORWARDED_BYTES: number = 640 * 1_024;
/** A slow client takes megabytes at once from the system's buffers, and then nothing for a while. */
const SPARE_IDLE_MS = 120_000;

/** The memory that the clients of all protocols share. */
export interface Budgets {
  /** H31: up to four requests of the largest size; half for one client. */
  readonly requests: MemoryBudget;
  /** H29: responses that stay whole until their clients have read them. */
  readonly answers: MemoryBudget;
  /** H51: large messages of watches that clients have not read. */
  readonly events: MemoryBudget;
  /** H43: the unsent pages of streamed lists, beyond what comes with their views. */
  readonly lists: MemoryBudget;
  /** H104: responses to unauthenticated clients. */
  readonly strangers: MemoryBudget;
  /** H104: the budgets that a caller draws on. Those above are the users'. */
  readonly of: Readonly<Record<Standing, Readonly<Record<BudgetUse, MemoryBudget>>>>;
}

/**
 * - `feeds`: the pages of the registry that agents load.
 * - `forwarded`: the long responses that an agent passes on. It does not know their callers' rights.
 * - `views`: one for each streamed list, with the memory of its smallest page.
 * - `slots`, `lateSlots`: one for each page that is being read, in a list's first megabytes or later.
 * - `spare`: nobody waits for it, because a response can do without.
 */
export type BudgetUse = "requests" | "answers" | "events" | "feeds" | "forwarded" | ListUse;
type ListUse = "lists" | "views" | "slots" | "lateSlots" | "spare";

export function createBudgets(requestBytesMax: number, logger: Logger): Budgets {
  const budget = (of: string, bytesMax: number, options = {}): MemoryBudget =>
    new MemoryBudget({
      of,
      bytesMax,
      clientBytesMax: bytesMax / 2,
      isGuarded: true,
      logger,
      nowMs: () => performance.now(),
      ...options,
    });
  const unread = (of: string, bytesMax: number): MemoryBudget =>
    budget(of, bytesMax, { idleMsMax: 5_000 });
  // With less, a revision that is being joined could wait for memory that it holds itself.
  const events = (of: string): MemoryBudget =>
    budget(of, MEMORY.events, {
      clientBytesMax: CLIENT_EVENT_BYTES,
      idleMsMax: 5_000,
      isGuarded: false,
    });
  const onePool = (
    of: string,
    bytesMax: number,
    clientBytesMax: number,
    options = {},
  ): MemoryBudget =>
    budget(of, bytesMax, { clientBytesMax, idleMsMax: 5_000, hasOnePool: true, ...options });
  const spare = onePool("gathered lists", MEMORY.gathered, MEMORY.gathered, {
    idleMsMax: SPARE_IDLE_MS,
  });
  const ofLists = (
    of: string,
    bytes: number,
    clientBytes: number,
  ): Record<ListUse, MemoryBudget> => ({
    lists: onePool(`pages of ${of}`, bytes / 2, clientBytes / 2),
    // With fewer, short lists would wait for slow downloads.
    views: onePool(of, bytes / 2, clientBytes / 2, { isGuarded: false }),
    slots: onePool(`reads of ${of}`, bytes, Math.min(bytes / 2, clientBytes)),
    lateSlots: onePool(`reads of ${of}`, bytes / 2, bytes / 4),
    spare,
  });
  const requestBytes =
    requestBytesMax === REQUEST_BYTES_MAX ? MEMORY.requests : 4 * requestBytesMax;
  const user = {
    requests: budget("large requests", requestBytes),
    answers: unread("large responses that clients have not read", MEMORY.answers),
    events: events("events that clients have not read"),
    feeds: unread("pages that agents have not read", MEMORY.answers),
    forwarded: onePool(
      "responses that this agent passes on",
      MEMORY.forwarded,
      clientShareOf(MEMORY.forwarded),
      { isGuarded: false },
    ),
    ...ofLists("streamed lists", MEMORY.lists, clientShareOf(MEMORY.lists)),
  };
  const { anonymous, anonymousLists } = MEMORY;
  const withoutCredential = (): Budgets["of"]["user"] => ({
    requests: budget("large requests without a credential", anonymous),
    answers: unread("responses to callers without a credential", anonymous),
    events: events("events for callers without a credential"),
    feeds: user.feeds,
    forwarded: user.forwarded,
    ...ofLists("lists for callers without a credential", anonymousLists, anonymousLists / 4),
  });
  const [guest, stranger] = [withoutCredential(), withoutCredential()];
  for (const use of ["requests", "answers", "lists", "views", "slots", "lateSlots"] as const)
    guest[use].lender = user[use];
  return { ...user, strangers: stranger.answers, of: { user, guest, stranger } };
}
