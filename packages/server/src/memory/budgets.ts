/** The memory and the places that the clients of all protocols share (docs/design/overload.md#budgets). */
import { type Logger, MEMORY } from "@caucus/base";
import type { Standing } from "@caucus/node";
import { REQUEST_BYTES_MAX } from "../defaults.ts";
import { clientShareOf } from "../limits/client-shares.ts";
import { FairSemaphore, type SemaphoreOptions } from "./fair-semaphore.ts";
import { MemoryBudget } from "./memory-budget.ts";

/** A view comes with the memory of its smallest page. */
export const VIEW_BYTES: number = 64 * 1_024;
/** What a page takes while it is read: its records, and their encoding. */
const SLOT_BYTES: number = 4 * 1_024 * 1_024;
/** What an agent holds in its streams and buffers for one slow download, as measured. */
export const DOWNLOAD_BYTES: number = 640 * 1_024;
const IDLE_MS = 5_000;
/** Nobody needs spare memory, so a client that reads nothing may keep it for longer. */
const SPARE_IDLE_MS = 120_000;

/** What the callers of one class draw on. H267: who waits for one of these holds none of it, nor of a later one. */
export interface Resources {
  /** H31: bodies, until they are answered. */
  readonly requests: MemoryBudget;
  /** H29: responses that stay whole until their clients have read them. */
  readonly responses: MemoryBudget;
  /** H51: the messages of watches that clients have not read. */
  readonly events: MemoryBudget;
  /** H84: the long responses that an agent passes on. It does not know their callers' rights. */
  readonly downloads: FairSemaphore;
  /** H43: one for each streamed list. */
  readonly views: FairSemaphore;
  /** The bytes of large records in streamed lists. In `responses`, slow downloads would hold up gets. */
  readonly records: FairSemaphore;
  /** One for each page that is being read, in a list's first megabytes or later. */
  readonly slots: FairSemaphore;
  readonly lateSlots: FairSemaphore;
  /** The bytes that make lists faster. Nobody waits for them, so slow clients that have them hold up nobody. */
  readonly spare: FairSemaphore;
}

/** H104: each class has its own, so none can starve another. `agent` is for the pages of the registry. */
export type Budgets = Readonly<Record<Standing | "agent", Resources>>;

export function createBudgets(requestBytesMax: number, logger: Logger): Budgets {
  const limits = (of: string, max: number, clientMax: number): SemaphoreOptions => ({
    of,
    max,
    clientMax,
    idleMsMax: IDLE_MS,
    isGuarded: true,
    logger,
    nowMs: () => performance.now(),
  });
  const budget = (of: string, max: number): MemoryBudget =>
    new MemoryBudget(limits(of, max, max / 2));
  const places = (
    of: string,
    bytes: number,
    clientBytes: number,
    bytesEach: number,
  ): SemaphoreOptions => ({
    ...limits(of, bytes / bytesEach, clientBytes / bytesEach),
    bytesEach,
  });
  const slots = (of: string, bytes: number): FairSemaphore =>
    new FairSemaphore(places(of, bytes, bytes / 2, SLOT_BYTES));
  // With fewer near the limit, short lists would wait for slow downloads.
  const unguarded = (options: SemaphoreOptions): FairSemaphore =>
    new FairSemaphore({ ...options, isGuarded: false });
  const { anonymous, anonymousLists, answers, events, forwarded, gathered, lists } = MEMORY;
  const passedOn = "responses that this agent passes on";
  const downloads = unguarded(
    places(passedOn, forwarded, clientShareOf(forwarded), DOWNLOAD_BYTES),
  );
  const spare = new FairSemaphore({
    ...limits("gathered lists", gathered, gathered),
    idleMsMax: SPARE_IDLE_MS,
  });
  const resources = (
    whose: string,
    [requestBytes, responseBytes, listBytes, clientListBytes]: Sizes,
  ): Resources => ({
    requests: budget(`large requests${whose}`, requestBytes),
    responses: budget(`large unread responses${whose}`, responseBytes),
    events: budget(`unread events${whose}`, events),
    downloads,
    views: unguarded(places(`streamed lists${whose}`, listBytes, clientListBytes, VIEW_BYTES)),
    records: new FairSemaphore(limits(`pages of lists${whose}`, listBytes, clientListBytes)),
    slots: slots(`reads of lists${whose}`, 2 * listBytes),
    lateSlots: slots(`reads of long lists${whose}`, listBytes),
    spare,
  });
  const requests = requestBytesMax === REQUEST_BYTES_MAX ? MEMORY.requests : 4 * requestBytesMax;
  const user = resources("", [requests, answers, lists, clientShareOf(lists)]);
  const few: Sizes = [anonymous, anonymous, anonymousLists, anonymousLists / 4];
  return {
    user,
    guest: resources(" without a credential", few),
    stranger: resources(" without a credential", few),
    agent: { ...user, responses: budget("pages that agents have not read", answers) },
  };
}

type Sizes = readonly [requests: number, responses: number, lists: number, clientLists: number];
