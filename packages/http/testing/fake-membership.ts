/** The membership part of the fake MemberApi. Changes take effect at once. */
import { CaucusError } from "@caucus/base";
import type { Configuration, Member, MemberApi, MembershipView } from "@caucus/node";
import type { MemoryKeyValues } from "@caucus/node/testing";

export interface FakeMembers {
  data: MemoryKeyValues;
  index: number;
  configuration: Configuration;
  configurationIndex: number;
  policy: MembershipView["policy"];
  /** Simulates that too few voters respond. Only forced changes of voters then succeed. */
  isUnsafe: boolean;
  /** Overrides fields of the result of `membership`. */
  membership: Partial<MembershipView>;
}

export type FakeMembership = Pick<
  MemberApi,
  | "addLearner"
  | "changeMembership"
  | "removeMember"
  | "transferLeadership"
  | "setMembershipPolicy"
  | "membership"
  | "explain"
>;

export function fakeMembership(
  state: FakeMembers,
  requireCluster: (outcome?: "not_applied") => void,
): FakeMembership {
  return {
    async addLearner({ label, address }) {
      requireCluster("not_applied");
      return addLearner(state, label, address);
    },
    async changeMembership({ force, voters }) {
      requireCluster("not_applied");
      requireSafe(state, force);
      return changeMembership(state, voters);
    },
    async transferLeadership() {
      requireCluster("not_applied");
    },
    async removeMember({ force, label }) {
      requireCluster("not_applied");
      requireSafe(state, force);
      return removeMember(state, label);
    },
    async setMembershipPolicy({ automatic, readmit = [] }) {
      requireCluster("not_applied");
      const paused = state.policy.paused.filter((label) => !readmit.includes(label));
      state.policy = { automatic: automatic ?? state.policy.automatic, paused };
      return state.policy;
    },
    membership: () => ({
      policy: state.policy,
      decisions: [],
      discovered: [],
      ...state.membership,
    }),
    async explain() {
      requireCluster();
      return {
        leader: ["node 1 leads in term 1"],
        voters: [],
        departure: ["nobody else votes"],
        upgrade: ["the state level is 2"],
      };
    },
  };
}

export function memberOfLabel(label: number, address: string): Member {
  return {
    key: label.toString(16).padStart(32, "0"),
    label,
    rpcAddress: address,
    apiAddress: address,
  };
}

function requireSafe({ isUnsafe }: FakeMembers, force = false): void {
  if (!isUnsafe || force) return;
  const message = "after this change, nothing could be committed: node 2 is silent";
  throw new CaucusError("unsafe_change", message, { outcome: "not_applied" });
}

type MembershipResult = Awaited<ReturnType<MemberApi["addLearner"]>>;

function addLearner(
  state: FakeMembers,
  label: number,
  address: string | undefined,
): MembershipResult {
  if (state.configuration.members.some((member) => member.label === label)) {
    return { index: state.configurationIndex, term: 1, configuration: state.configuration };
  }
  const where = address ?? state.data.addressOf(label);
  if (where === undefined) {
    throw new CaucusError("invalid_argument", `the address of node ${label} is unknown`);
  }
  const member = memberOfLabel(label, where);
  return reconfigure(state, {
    ...state.configuration,
    learners: [...state.configuration.learners, member.key],
    members: [...state.configuration.members, member],
  });
}

function changeMembership(state: FakeMembers, labels: readonly number[]): MembershipResult {
  const { members } = state.configuration;
  const keys = labels.map((label) => {
    const member = members.find((candidate) => candidate.label === label);
    if (member === undefined) throw unknownMember(label);
    return member.key;
  });
  const learners = state.configuration.learners.filter((key) => !keys.includes(key));
  const kept = members.filter(({ key }) => keys.includes(key) || learners.includes(key));
  return reconfigure(state, { ...state.configuration, voters: keys, learners, members: kept });
}

function removeMember(state: FakeMembers, label: number): MembershipResult {
  const { learners, members, voters } = state.configuration;
  const removed = members.find((member) => member.label === label);
  if (removed === undefined) {
    throw unknownMember(label);
  }
  state.policy = { ...state.policy, paused: [...state.policy.paused, label] };
  const others = (keys: readonly string[]): string[] => keys.filter((key) => key !== removed.key);
  return reconfigure(state, {
    ...state.configuration,
    voters: others(voters),
    learners: others(learners),
    members: members.filter((member) => member !== removed),
    removed: [...state.configuration.removed, removed.key],
  });
}

function unknownMember(label: number): CaucusError {
  const options = { outcome: "not_applied", reason: "unknown_member" } as const;
  return new CaucusError("invalid_argument", `label ${label} is unknown`, options);
}

function reconfigure(state: FakeMembers, configuration: Configuration): MembershipResult {
  state.index += 1;
  state.configuration = configuration;
  state.configurationIndex = state.index;
  return { index: state.index, term: 1, configuration };
}
