import { CaucusError } from "@caucus/base";
import { type Configuration, isLearner, isVoter, type Member, type MemberKey } from "@caucus/raft";

/**
 * The voter with this label or, if there is none, the learner.
 * @throws CaucusError `invalid_argument`
 */
export function memberForLabel(
  configuration: Configuration,
  label: number,
  accepts: (configuration: Configuration, key: MemberKey) => boolean = isMember,
): Member {
  const members = configuration.members.filter(
    (member) => member.label === label && accepts(configuration, member.key),
  );
  const found = members.find(({ key }) => isVoter(configuration, key)) ?? members[0];
  if (found !== undefined) return found;
  const allowed = configuration.members
    .filter(({ key }) => accepts(configuration, key))
    .map((member) => member.label);
  throw new CaucusError(
    "invalid_argument",
    `label must be one of ${[...new Set(allowed)].join(", ")}, not ${label}; a new node must first be added as a learner`,
    { outcome: "not_applied", reason: "unknown_member" },
  );
}

function isMember(configuration: Configuration, key: MemberKey): boolean {
  return isVoter(configuration, key) || isLearner(configuration, key);
}
