/**
 * Decides what a member does about the state level (docs/design/state.md), and explains why the
 * level does not rise. Pure.
 */
import type { LevelReports, RaiseStateLevel, ReportStateLevel } from "@caucus/kv";
import { type Configuration, type MemberKey, memberOf } from "@caucus/raft";

export interface LevelView {
  readonly self: MemberKey;
  readonly isLeader: boolean;
  /** The newest level that this build knows, or the one at which the node is held. */
  readonly known: number;
  /** The level in force. Like `reports`, it comes from the state as applied on this node. */
  readonly level: number;
  readonly reports: LevelReports;
  readonly configuration: Configuration;
}

/**
 * N54: a member reports the level that it knows whenever the state does not yet record it. The
 * leader raises the level to the highest one that all members know, according to their reports.
 * Returns undefined if there is nothing to do.
 */
export function decideLevel(view: LevelView): ReportStateLevel | RaiseStateLevel | undefined {
  const { configuration, isLeader, known, level, reports, self } = view;
  if (memberOf(configuration, self) === undefined) return undefined;
  if (reports.get(self) !== known) {
    return { kind: "report-state-level", level: known, members: [self] };
  }
  const members = configuration.members.map(({ key }) => key);
  const common = Math.min(...members.map((key) => reports.get(key) ?? 0));
  if (!isLeader || common <= level) return undefined;
  return { kind: "raise-state-level", level: common, members };
}

/** Explains which level is in force, and which members keep it from rising. */
export function explainLevel({
  configuration,
  level,
  reports,
}: Pick<LevelView, "configuration" | "level" | "reports">): readonly string[] {
  const { members } = configuration;
  const newest = Math.max(level, ...members.map(({ key }) => reports.get(key) ?? 0));
  if (newest === level) return [`the state level is ${level}, which every member supports`];
  const holders = members.filter(({ key }) => (reports.get(key) ?? 0) < newest);
  return [
    `the state level is ${level}; it rises to ${newest} automatically once every member has reported that it knows level ${newest}`,
    ...holders.map(({ key, label }) => {
      const known = reports.get(key);
      return known === undefined
        ? `node ${label} has not yet reported which level it knows`
        : `node ${label} knows only level ${known}: start it with a newer build and without --hold-state-level, or remove it`;
    }),
    "until then, every node can return to its previous build",
  ];
}
