import type { Configuration, MemberKey } from "@caucus/raft";
import { hasMajority } from "../raft/majority.ts";
import { promiseOf } from "./checkers/exclusive-promise.ts";
import type { NodesChecker } from "./checkers/nodes-checker.ts";
import type { NodeMachine, NodesCluster } from "./node-machine.ts";

interface Founding {
  readonly founder: MemberKey;
  readonly voters: readonly MemberKey[];
}

/** Time within which an operator's request either takes effect or is refused, in ms. */
const INTENTION_MS = 30_000;

/** Time after which no message from a node with a lost directory is still in transit, in ms. */
const LAST_WORDS_MS = 3_000;

/**
 * Keeps the nemesis from doing damage that no cluster can survive: destroying a majority for good,
 * or wiping so many members that the remaining nodes could found a second cluster without hearing
 * of the first.
 */
export class FoundingGuard {
  readonly #world: NodesCluster;
  /** Sets of voters that operators have requested and that may still take effect. */
  readonly #intended = new Set<readonly MemberKey[]>();
  readonly #foundings: Founding[] = [];

  constructor(world: NodesCluster) {
    this.#world = world;
  }

  /** Records new clusters. */
  get observer(): NodesChecker {
    return {
      founding: ({ key }, _onDisk, { voters }) => {
        this.#foundings.push({ founder: key, voters });
      },
    };
  }

  /** Whether this machine's directory may be lost now. */
  maySpare(machine: NodeMachine): boolean {
    const { key } = machine;
    return this.#leavesLog(key) && this.#leavesMajorities(key) && this.#leavesWitnesses(machine);
  }

  isVoter({ key }: NodeMachine): boolean {
    return this.#configurations().some(({ voters }) => voters.includes(key));
  }

  /**
   * Whether a copy of a voter's directory may replace the original, which then counts as lost.
   * Writes are lost only if the copy and the nodes that cannot recognize it form a majority of some
   * set of voters. That must not happen, not even among the voters that the copy knows.
   */
  mayRestore(machine: NodeMachine): boolean {
    const { backup, backupVoters, key } = machine;
    if (backup?.copiedMs === undefined || !this.maySpare(machine)) return false;
    const { copiedMs } = backup;
    const { acquaintances } = this.#world.suite;
    const decisive = [...this.voterSets(), backupVoters].filter((keys) => keys.includes(key));
    return (
      decisive.length > 0 &&
      decisive.every((keys) => {
        const deceived = keys.filter((other) => !acquaintances.knowsBetter(other, key, copiedMs));
        return deceived.length * 2 <= keys.length;
      })
    );
  }

  /**
   * Registers an operator's request for these voters. Returns false if a majority is already lost.
   */
  intend(voters: readonly MemberKey[]): boolean {
    if (!hasMajority(voters, (key) => this.isWhole(key))) return false;
    this.#intended.add(voters);
    this.#world.scheduler.after(INTENTION_MS, () => this.#intended.delete(voters));
    return true;
  }

  /**
   * Whether the directories of at least half of these voters are lost, and no node has heard from
   * them for a while. An operator who requests such voters by mistake must be refused.
   */
  isHopeless(voters: readonly MemberKey[]): boolean {
    const { machines, scheduler } = this.#world;
    if (machines.some(({ stalledUntilMs }) => stalledUntilMs > scheduler.nowMs)) return false;
    const isMissed = (key: MemberKey): boolean =>
      machines.every(({ process }) => (process?.silenceOf(key) ?? LAST_WORDS_MS) >= LAST_WORDS_MS);
    const missed = voters.filter((key) => !this.isWhole(key) && isMissed(key));
    return missed.length * 2 >= voters.length;
  }

  /** Whether a cluster is so new that it can't do without its founder. */
  hasYoungCluster(): boolean {
    return this.#foundings.some((founding) => this.#isYoung(founding));
  }

  /** Whether every new cluster keeps its first entry until other nodes have it. */
  #leavesLog(lost: MemberKey): boolean {
    return !this.#foundings.some(
      (founding) => founding.founder === lost && this.#isYoung(founding),
    );
  }

  /** Whether a majority of directories stays intact in every configuration that may be in force. */
  #leavesMajorities(lost: MemberKey): boolean {
    const remains = (key: MemberKey): boolean => key !== lost && this.isWhole(key);
    return this.voterSets().every((keys) => hasMajority(keys, remains));
  }

  voterSets(): readonly (readonly MemberKey[])[] {
    const configured = this.#configurations().flatMap(({ outgoing, voters }) => [voters, outgoing]);
    return [...configured, ...this.#promised(), ...this.#intended];
  }

  /**
   * Whether every group of nodes that could found a cluster includes a member of the existing one.
   */
  #leavesWitnesses(wiped: NodeMachine): boolean {
    const isMember = (label: number): boolean => {
      const machine = this.#world.machines[label - 1];
      if (machine === undefined || machine === wiped) return false;
      return machine.state !== "gone" && machine.directory.identity.cluster !== undefined;
    };
    const { plans } = this.#world.options;
    const strangers = plans.filter(({ label }) => !isMember(label)).length;
    return plans.every(({ bootstrap, bootstrapExpect, gossipSeeds, join, label }) =>
      bootstrap && gossipSeeds.length > 0
        ? // N43: at most half of its peers may honestly report that there is no cluster.
          gossipSeeds.filter((other) => !isMember(other)).length * 2 <= gossipSeeds.length
        : bootstrapExpect === undefined
          ? (join.length === 0 ? plans.map((plan) => plan.label) : [label, ...join]).some(isMember)
          : strangers < bootstrapExpect,
    );
  }

  /** Whether this is the current directory of a machine that may come back. */
  isWhole(key: MemberKey): boolean {
    const machine = this.#world.machineOf(key);
    if (machine === undefined || machine.directory.copiedMs !== undefined) return false;
    return machine.state !== "gone" && machine.state !== "refused";
  }

  /**
   * The configurations known to all members, even to those that are not running. Includes
   * unfinished changes.
   */
  #configurations(): readonly Configuration[] {
    return this.#world.machines.flatMap(({ lastConfiguration }) => lastConfiguration ?? []);
  }

  /** Whether at most half of the voters are known to have the first entry. */
  #isYoung({ voters }: Founding): boolean {
    const heard = voters.filter(
      (key) => (this.#world.machineOf(key)?.lastConfiguration?.voters.length ?? 0) > 0,
    );
    return heard.length * 2 <= voters.length;
  }

  /** The voters of each cluster that a node has promised to join, or that few nodes know yet. */
  #promised(): readonly (readonly MemberKey[])[] {
    const { machines } = this.#world;
    const promised = machines.flatMap(({ directory }) => {
      // A founder's identity keeps the promise after it is fulfilled.
      if (directory.identity.cluster !== undefined) return [];
      const promise = promiseOf(directory.identity.promise);
      return promise === undefined ? [] : [promise.members.map(({ key }) => key)];
    });
    const young = this.#foundings.filter((founding) => this.#isYoung(founding));
    return [...promised, ...young.map(({ voters }) => voters)];
  }
}
