/** What a member answers to another one that compares its backup. It keeps nothing between calls. */

import { createHash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import { BACKUP_PAGE_RECORDS, currentRevision, digestedBytes, LIST_BYTES_MAX } from "@caucus/kv";
import type { DigestRequest } from "../admin/admin-reports.ts";
import { readList } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";

export interface KeyDigestParts extends NodeContext {
  readonly cluster: string;
}

/** How long a member tries to catch up and to answer, in ms. */
export const DIGEST_MS_MAX = 5_000;
const CATCH_UP_POLL_MS = 20;

/** @throws CaucusError if this member can't read that revision in time */
export async function digestKeys(
  { clock, cluster, signal, sleep, slices, state }: KeyDigestParts,
  request: DigestRequest,
): Promise<string> {
  if (request.cluster !== cluster)
    throw new CaucusError("wrong_cluster", `it belongs to cluster ${cluster}`);
  const { revision } = request;
  const endMs = clock.monotonicMs() + DIGEST_MS_MAX;
  const inTurn = <Result>(read: () => Result): Promise<Result> =>
    slices.call("long", () => {
      if (!signal.aborted && clock.monotonicMs() < endMs) return read();
      throw new CaucusError("timeout", `it could not read revision ${revision} in time`);
    });
  while (await inTurn(() => currentRevision(state) < revision)) await sleep(CATCH_UP_POLL_MS);
  const hash = createHash("sha256");
  const to = request.to === undefined ? undefined : Buffer.from(request.to, "base64");
  let next: Uint8Array | undefined = Buffer.from(request.from, "base64");
  // No range of a backup has more bytes, so the digest differs whatever follows.
  for (let bytes = 0; next !== undefined && bytes < LIST_BYTES_MAX; ) {
    const from: Uint8Array = next;
    const page = await inTurn(() =>
      readList(state, { from, to }, BACKUP_PAGE_RECORDS, { revision }),
    );
    const digested = digestedBytes(page.entries);
    hash.update(digested);
    bytes += digested.length;
    next = page.next;
  }
  return hash.digest("hex");
}
