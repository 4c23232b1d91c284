import type { AclAccess, AclLevel } from "@caucus/kv";
import type { LogIndex } from "@caucus/raft";
import type { Report } from "../../kernel/violation.ts";

/** What a token may do with one key. */
export type TokenLevel = AclLevel | "invalid";

export interface TokenUse {
  readonly access: AclAccess;
  readonly answer: "accepted" | "permission_denied" | "unauthenticated";
  readonly expiry: "ahead" | "uncertain" | "past";
  /** The log entry of an accepted write. */
  readonly index?: LogIndex | undefined;
}

/**
 * K142, N100, N185: each answer to a token of Consul fits the rules of some moment during the request,
 * and each write fits the rules at its position in the log. The rules get one change at a time.
 */
export class ConsulTokenChecker {
  readonly #report: Report;
  /** The index is infinite until the change is acknowledged. */
  readonly #changes: { readonly level: TokenLevel; index: LogIndex }[];
  readonly #writes: LogIndex[] = [];

  constructor(level: TokenLevel, report: Report) {
    this.#changes = [{ level, index: 0 }];
    this.#report = report;
  }

  /** Returns the function to call if the change is acknowledged. */
  beginChange(level: TokenLevel): (index: LogIndex) => void {
    const change = { level, index: Number.POSITIVE_INFINITY };
    this.#changes.push(change);
    return (index) => {
      change.index = index;
      this.#judgeWrites();
    };
  }

  /** Returns the function to call if the request is answered. */
  beginUse(): (use: TokenUse) => void {
    const first = this.#changes.findLastIndex(({ index }) => Number.isFinite(index));
    return ({ access, answer, expiry, index }) => {
      const levels = expiry === "past" ? [] : this.#changes.slice(first).map(({ level }) => level);
      if (expiry !== "ahead") levels.push("invalid");
      if (!levels.some((level) => answerAt(level, access) === answer))
        this.#report(`a ${access} ended as ${answer} at the level ${levels.join(" or ")}`);
      if (index !== undefined) this.#writes.push(index);
      this.#judgeWrites();
    };
  }

  #judgeWrites(): void {
    // A change that is under way may come before or after a write.
    if (!this.#changes.every(({ index }) => Number.isFinite(index))) return;
    for (const written of this.#writes.splice(0)) {
      const level = this.#changes.findLast(({ index }) => index < written)?.level;
      if (level !== "write") this.#report(`entry ${written} was written at the level ${level}`);
    }
  }
}

function answerAt(level: TokenLevel, access: AclAccess): TokenUse["answer"] {
  if (level === "invalid") return "unauthenticated";
  return level === "write" || level === access ? "accepted" : "permission_denied";
}
