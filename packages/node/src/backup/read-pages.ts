import { CaucusError } from "@caucus/base";
import { type BackupPage, backupPages } from "@caucus/kv";
import type { PinnedSnapshot } from "../replica/pinned-snapshot.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";

const RETRY_MS = 1_000;

export interface Turns extends Pick<NodeContext, "sleep"> {
  readonly slices: Pick<TimeSlices, "call">;
}

/**
 * Reads one page of a backup per turn of the event loop, and closes the snapshot afterwards. Throws
 * CaucusError if it has closed before.
 */
export async function* readPages(turns: Turns, pinned: PinnedSnapshot): AsyncGenerator<BackupPage> {
  try {
    const pages = pinned.read(backupPages);
    for (;;) {
      const page = await inTurn(turns, pinned, () => pages.next().value);
      if (page === undefined) return;
      yield page;
    }
  } finally {
    pinned.close();
  }
}

/** A busy node may refuse a turn, which must not cost the whole backup. */
async function inTurn<Result>(
  { sleep, slices }: Turns,
  pinned: PinnedSnapshot,
  query: () => Result,
): Promise<Result> {
  for (;;) {
    try {
      return await slices.call("long", () => pinned.read(query));
    } catch (thrown) {
      if (!pinned.isOpen || CaucusError.from(thrown).code !== "overloaded") throw thrown;
      await sleep(RETRY_MS);
    }
  }
}
