import { describeOldMember, isReleaseTooOld, putNewest } from "@caucus/base";
import { MEMBERS_MAX, type MemberKey } from "@caucus/raft";

/** Finds out the release of a member that names none. Undefined if it can't be told. */
export type FindRelease = (key: MemberKey, address: string) => Promise<string | undefined>;

/** N57: decides which members are too old for this one, and remembers them. */
export class PeerReleases {
  readonly #find: FindRelease;
  readonly #refused: Map<MemberKey, string> = new Map();

  constructor(find: FindRelease = async () => undefined) {
    this.#find = find;
  }

  /** `named` is empty if the member names none. Never rejects: doubt must not cut off a member. */
  async releaseOf(key: MemberKey, named: string, address: string | undefined): Promise<string> {
    if (named !== "" || address === undefined) return named;
    return (await this.#find(key, address).catch(() => undefined)) ?? "";
  }

  /** Undefined unless the release is too old. `who` names the member in the refusal. */
  judge(who: string, key: MemberKey, release: string): string | undefined {
    if (isReleaseTooOld(release)) putNewest(this.#refused, key, release, MEMBERS_MAX);
    else this.#refused.delete(key);
    return this.lastRefusal(who, key);
  }

  lastRefusal(who: string, key: MemberKey): string | undefined {
    const release = this.#refused.get(key);
    return release === undefined ? undefined : describeOldMember(who, release);
  }
}
