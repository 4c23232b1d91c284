/** What a member answers to another one that compares its backup. It keeps nothing between calls. */

import { createHash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import { BACKUP_PAGE_RECORDS, completeRevision, digestedBytes, LIST_BYTES_MAX } from "@caucus/kv";
import type { DigestRequest } from "../admin/admin-reports.ts";
import { readList } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { ReadTask } from "../runtime/readers.ts";

export interface KeyDigestParts extends NodeContext {
  readonly cluster: string;
}

/** How long a member tries to catch up and to answer, in ms. */
export const DIGEST_MS_MAX = 5_000;
const CATCH_UP_POLL_MS = 20;

/** @throws CaucusError if this member can't read that revision in time */
export async function digestKeys(
  { clock, cluster, readers, signal, sleep, state }: KeyDigestParts,
  request: DigestRequest,
): Promise<string> {
  if (request.cluster !== cluster)
    throw new CaucusError("wrong_cluster", `it belongs to cluster ${cluster}`);
  const { revision } = request;
  const endMs = clock.monotonicMs() + DIGEST_MS_MAX;
  const check = (): void => {
    if (signal.aborted || clock.monotonicMs() >= endMs)
      throw new CaucusError("timeout", `it could not read revision ${revision} in time`);
  };
  for (check(); completeRevision(state) < revision; check()) await sleep(CATCH_UP_POLL_MS);
  const scope = { state, revision, check };
  // Only the last range of a backup can be small.
  const isLong = request.to !== undefined && readers.wake();
  const moved = isLong ? await readers.onThread<string>([DIGEST_KEYS], request, scope) : undefined;
  return moved?.result ?? (await readers.run(DIGEST_KEYS, request, scope));
}

export const DIGEST_KEYS: ReadTask<DigestRequest, string> = {
  module: import.meta.url,
  name: "DIGEST_KEYS",
  *run(state, request) {
    const { revision } = request;
    const hash = createHash("sha256");
    const to = request.to === undefined ? undefined : Buffer.from(request.to, "base64");
    let from: Uint8Array = Buffer.from(request.from, "base64");
    for (let bytes = 0; ; yield) {
      const page = readList(state, { from, to }, BACKUP_PAGE_RECORDS, { revision });
      const digested = digestedBytes(page.entries);
      hash.update(digested);
      bytes += digested.length;
      // No range of a backup has more bytes, so the digest differs whatever follows.
      if (page.next === undefined || bytes >= LIST_BYTES_MAX) return hash.digest("hex");
      from = page.next;
    }
  },
};
