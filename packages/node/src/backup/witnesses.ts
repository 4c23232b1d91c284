import { createHash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import type { Member } from "@caucus/raft";
import type { NodeCalls } from "@caucus/rpc";
import { askMember } from "../ask-member.ts";
import type { BackupManifest, BackupTrailer } from "./backup-format.ts";
import { DIGEST_MS_MAX, type DigestRequest } from "./key-digest.ts";

const LIMITS = { beginWithinMs: DIGEST_MS_MAX, timeoutMs: DIGEST_MS_MAX + 1_000 } as const;
/** Waiting for all of them must not take so long that the backup is given up as stalled. */
const WITNESSES_MAX = 4;

/**
 * Compares the keys of a backup with those of a second member, range by range. If that member fails
 * or differs, the next one takes its place.
 */
export class Witnesses {
  readonly #calls: Pick<NodeCalls, "admin">;
  readonly #manifest: BackupManifest;
  readonly #left: Member[];
  readonly #agreed = new Set<number>();
  readonly #failures: string[] = [];
  #from = "";

  constructor(
    calls: Pick<NodeCalls, "admin">,
    manifest: BackupManifest,
    others: readonly Member[],
  ) {
    this.#calls = calls;
    this.#manifest = manifest;
    this.#left = manifest.isLocal ? [] : others.slice(0, WITNESSES_MAX);
  }

  /**
   * Compares the keys from the end of the last range up to `end`.
   * @throws CaucusError if a member has other keys, and none has the same
   */
  async confirm(end: Uint8Array | undefined, digested: Uint8Array): Promise<void> {
    const { cluster, label, revision } = this.#manifest;
    const to = end && Buffer.from(end).toString("base64");
    const request = { cluster, revision, from: this.#from, to };
    this.#from = to ?? "";
    const differing: number[] = [];
    for (const witness of [...this.#left]) {
      const digest = await this.#ask(witness, request);
      if (digest === createHash("sha256").update(digested).digest("hex")) {
        this.#agreed.add(witness.label);
        return;
      }
      if (digest !== undefined) differing.push(witness.label);
      this.#left.shift();
    }
    if (differing.length === 0) return;
    throw new CaucusError(
      "internal",
      `the keys of node ${label} at revision ${revision} differ from those of node ${differing.join(" and ")}: one of them is damaged. Take the backup from another node`,
    );
  }

  verdict(): Pick<BackupTrailer, "comparedWith" | "notCompared"> {
    const comparedWith = [...this.#agreed];
    if (this.#left.length > 0) return { comparedWith };
    const unasked = this.#manifest.isLocal ? "the backup is local" : "there is no other member";
    return { comparedWith, notCompared: this.#failures.join("; ") || unasked };
  }

  async #ask(witness: Member, request: DigestRequest): Promise<string | undefined> {
    try {
      return (await askMember(this.#calls, witness, "digest-keys", request, LIMITS)).result.digest;
    } catch (thrown) {
      const { message } = CaucusError.from(thrown);
      this.#failures.push(`node ${witness.label} gave no digest (${message.slice(0, 200)})`);
      return undefined;
    }
  }
}
