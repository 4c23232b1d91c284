import { describeOldMember, isReleaseTooOld, putNewest } from "@caucus/base";
import { MEMBERS_MAX, type Member, type MemberKey } from "@caucus/raft";

/** Members name their release from 0.10.0 on. */
const UNNAMED = "0.9.0 or earlier";

/** N57: decides which members are too old for this one, and remembers them. */
export class PeerReleases {
  readonly #refused: Map<MemberKey, string> = new Map();

  /** Undefined unless the release is too old. `who` names the member in the refusal. */
  judge(who: string, key: MemberKey, named: string | undefined): string | undefined {
    const release = named || UNNAMED;
    if (!isReleaseTooOld(release)) {
      this.#refused.delete(key);
      return undefined;
    }
    putNewest(this.#refused, key, release, MEMBERS_MAX);
    return describeOldMember(who, release);
  }

  /** Judges a node by its identity, or by its request to join. */
  objectionTo({ member, release }: { member: Member; release?: string }): string | undefined {
    return this.judge(`node ${member.label}`, member.key, release);
  }

  /** Names the members that are cut off for their age, for `/readyz` and the doctor. */
  refusalsOf(members: readonly Member[]): readonly string[] {
    return members.flatMap(({ key, label }) => {
      const release = this.#refused.get(key);
      return release === undefined ? [] : describeOldMember(`node ${label}`, release);
    });
  }
}
