import { type Configuration, MEMBERS_MAX, type Member } from "@caucus/raft";
import type { IdentityStore } from "@caucus/storage";
import { changeFormer, readFormer } from "../join/intention.ts";

/** Maximum number of former members to remember. The latest ones are kept. */
const FORMER_MAX = 32;

/**
 * Members that left the cluster while this node was in it, kept in the identity file. However long
 * ago a member was replaced, it may come back without its data and create a second cluster (N44).
 */
export class FormerMembers {
  readonly #identity: IdentityStore;
  #present: readonly Member[] = [];

  constructor(identity: IdentityStore) {
    this.#identity = identity;
  }

  /** Remembers members that have left since the last call. Resolves once they are on disk. */
  async note({ members }: Configuration): Promise<void> {
    const before = this.#present;
    this.#present = members;
    const left = before.filter(({ key }) => members.every((member) => member.key !== key));
    if (left.length === 0) return;
    await changeFormer(this.#identity, (former) => {
      const earlier = former.filter(({ key }) => left.every((member) => member.key !== key));
      return [...left, ...earlier].slice(0, FORMER_MAX);
    });
  }

  /** Present members first, then former ones. */
  all({ members }: Configuration): readonly Member[] {
    const gone = readFormer(this.#identity).filter(({ key }) =>
      members.every((member) => member.key !== key),
    );
    return [...members, ...gone].slice(0, MEMBERS_MAX);
  }
}
