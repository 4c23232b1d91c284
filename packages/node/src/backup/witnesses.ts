import { createHash, type Hash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import type { Member, MemberKey } from "@caucus/raft";
import type { DigestRequest } from "../admin/admin-reports.ts";
import { askMember } from "../admin/ask-member.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { HistoryComparison } from "../upkeep/history/history-comparison.ts";
import type { BackupManifest, BackupTrailer } from "./backup-format.ts";
import { DIGEST_MS_MAX } from "./key-digest.ts";

const LIMITS = { beginWithinMs: DIGEST_MS_MAX, timeoutMs: DIGEST_MS_MAX + 1_000 } as const;
/** For one range. Together, they must not take so long that the backup is given up as stalled. */
const CALLS_MAX = 4;
/** Without TLS, each call opens a connection. So a range ends only at this many pages or bytes. */
const RANGE_PAGES = 10;
const RANGE_BYTES: number = 2 * 1_024 * 1_024;

export interface WitnessParts extends Pick<NodeContext, "calls" | "logger" | "self"> {
  readonly active: () => { readonly comparison: Pick<HistoryComparison, "differed"> } | undefined;
}

/**
 * Compares the keys of a backup with those of a second member, range by range. One that fails or
 * differs goes to the end of the line. The comparison ends at a range for which nobody answers.
 */
export class Witnesses {
  readonly #context: WitnessParts;
  readonly #manifest: BackupManifest;
  readonly #agreed = new Set<number>();
  #line: readonly Member[];
  #notCompared: string | undefined;
  #range = newRange("");

  constructor(context: WitnessParts, manifest: BackupManifest, others: readonly Member[]) {
    this.#context = context;
    this.#manifest = manifest;
    this.#line = others;
    if (manifest.isLocal) this.#notCompared = "the backup is local";
    else if (manifest.openDeletion !== undefined)
      this.#notCompared = "a large deletion had just begun";
  }

  /**
   * Takes the keys of the next page, which end before `end`. The last call has no `end`.
   * @throws CaucusError if a member has other keys, and none has the same
   */
  async confirm(end: Uint8Array | undefined, digested: Uint8Array): Promise<void> {
    if (this.#notCompared !== undefined) return;
    const range = this.#range;
    range.hash.update(digested);
    range.pages += 1;
    range.bytes += digested.length;
    if (end !== undefined && range.pages < RANGE_PAGES && range.bytes < RANGE_BYTES) return;
    const { cluster, revision } = this.#manifest;
    const to = end && Buffer.from(end).toString("base64");
    this.#range = newRange(to ?? "");
    await this.#compare({ cluster, revision, from: range.from, to }, range.hash.digest("hex"));
  }

  async #compare(request: DigestRequest, own: string): Promise<void> {
    const { label, revision } = this.#manifest;
    const differing = new Set<number>();
    const problems = new Set<string>();
    const digests = new Map([[this.#context.self.key, own]]);
    for (const witness of [...this.#line, ...this.#line].slice(0, CALLS_MAX)) {
      const answer = await this.#ask(witness, request);
      if (typeof answer === "string") digests.set(witness.key, answer);
      if (answer === own) {
        if (differing.size > 0) this.#tell(digests);
        this.#agreed.add(witness.label);
        return;
      }
      if (typeof answer === "string") differing.add(witness.label);
      const problem = `node ${witness.label} ${describeAnswer(answer)}`;
      problems.add(problem);
      this.#context.logger.warn(`a backup is being compared, and ${problem}`, { revision });
      this.#line = [...this.#line.slice(1), witness];
    }
    this.#notCompared = [...problems].join("; ") || "there is no other member";
    if (differing.size === 0) return;
    this.#tell(digests);
    throw new CaucusError(
      "internal",
      `the keys of node ${label} at revision ${revision} differ from those of node ${[...differing].join(" and ")}: one of them is damaged. Take the backup from another node`,
    );
  }

  verdict(): Pick<BackupTrailer, "comparedWith" | "notCompared"> {
    return { comparedWith: [...this.#agreed], notCompared: this.#notCompared };
  }

  #tell(digests: ReadonlyMap<MemberKey, string>): void {
    const all = [...digests.values()];
    const hashes = [...digests].map(([key, digest]) => ({ key, hash: all.indexOf(digest) }));
    this.#context.active()?.comparison.differed(this.#manifest.revision, hashes);
  }

  #ask(witness: Member, request: DigestRequest): Promise<string | CaucusError> {
    return askMember(this.#context.calls, witness, "digest-keys", request, LIMITS).then(
      ({ result }) => result.digest,
      (thrown) => CaucusError.from(thrown),
    );
  }
}

function newRange(from: string): { from: string; hash: Hash; pages: number; bytes: number } {
  return { from, hash: createHash("sha256"), pages: 0, bytes: 0 };
}

function describeAnswer(answer: string | CaucusError): string {
  if (typeof answer === "string") return "has other keys";
  return `gave no digest (${answer.message.slice(0, 200)})`;
}
