import type { Logger } from "@caucus/base";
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
  /** H43: one page for each list that is being streamed. */
  readonly lists: MemoryBudget;
  /** H104: answers of public routes on a node with a secret. */
  readonly strangers: MemoryBudget;
}

export function createBudgets(requestBytesMax: number, logger: Logger): Budgets {
  const common = { logger, nowMs: () => performance.now() };
  const unread = { ...common, bytesMax: 64 * MIB, clientBytesMax: 32 * MIB, idleMsMax: 5_000 };
  return {
    requests: new MemoryBudget({
      ...common,
      of: "large requests",
      bytesMax: 4 * requestBytesMax,
      clientBytesMax: 2 * requestBytesMax,
    }),
    answers: new MemoryBudget({ ...unread, of: "large responses that clients have not read" }),
    events: new MemoryBudget({ ...unread, of: "events that clients have not read" }),
    lists: new MemoryBudget({ ...unread, of: "streamed lists" }),
    strangers: new MemoryBudget({
      ...unread,
      of: "responses of public routes",
      bytesMax: 8 * MIB,
      clientBytesMax: 4 * MIB,
    }),
  };
}
