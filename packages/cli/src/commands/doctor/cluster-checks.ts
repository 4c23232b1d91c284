/** Judges a running cluster. */

import {
  describeOldMember,
  isReleaseTooOld,
  PREVIOUS_RELEASE,
  printable,
  RECOVERY_ADVICE,
  RELEASE,
} from "@caucus/base";
import { checkCredentials } from "./credential-checks.ts";
import {
  durationText,
  type Finding,
  findingsOf,
  ok,
  problem,
  type Verdict,
  warning,
} from "./finding.ts";
import { checkRetention } from "./history-checks.ts";
import {
  checkCertificates,
  checkClients,
  checkClock,
  checkConsulFiles,
  checkFsync,
  checkHealth,
  checkOpenFiles,
  checkRestart,
  checkRuntime,
  checkSpace,
  OF_OLD_MEMBER,
  warningsOf,
} from "./node-checks.ts";
import type { Survey, SurveyedNode } from "./survey.ts";
import { checkTables } from "./table-checks.ts";

const NAMED_AGENTS_MAX = 5;

/** How often backups are expected of a cluster that has no schedule of its own. */
const USUAL_BACKUP_SECONDS = 86_400;

export function judgeCluster(survey: Survey): readonly Finding[] {
  const each = (check: (node: SurveyedNode, survey: Survey) => Verdict[]): Verdict[] =>
    survey.nodes.flatMap((node) =>
      check(node, survey).map((verdict) => ({ ...verdict, node: node.member.id })),
    );
  return findingsOf({
    identity: checkIdentity(survey),
    health: [...each(checkHealth), ...checkAnswers(survey)],
    quorum: checkQuorum(survey),
    versions: [
      ...checkOldMembers(survey),
      ...checkOldAgents(survey),
      ...checkVersions(survey),
      ...each(warningsOf("versions")),
    ],
    runtime: [...each(checkRuntime), ...each(warningsOf("runtime"))],
    settings: [...checkSettings(survey), ...each(checkConsulFiles)],
    certificates: each(checkCertificates),
    credentials: checkCredentials(survey),
    clients: each(checkClients),
    throttles: checkThrottles(survey),
    clock: each(checkClock),
    fsync: each(checkFsync),
    "disk-space": [...each(checkSpace), ...each(checkRetention)],
    "open-files": each(checkOpenFiles),
    tables: checkTables(survey.nodes.map(({ metrics }) => metrics)),
    backup: [...checkBackup(survey), ...each(warningsOf("backup"))],
    restart: each(checkRestart),
  });
}

function checkIdentity({ cluster, others }: Survey): Verdict[] {
  const strangers = others.flatMap(({ endpoint, member, view }) => {
    if (view === undefined) return [];
    const who = `node ${view.node.id} at ${endpoint}`;
    if (view.clusterId !== undefined && view.clusterId !== cluster.clusterId) {
      const text = `${who} belongs to cluster ${view.clusterId}, not to ${cluster.clusterId}`;
      return problem(
        text,
        'keep clients away from it; if it is meant to be a member, see "caucus rejoin --help"',
      );
    }
    const what =
      member === undefined
        ? "is no member of a cluster"
        : `lacks the data directory of member ${member.id}`;
    return problem(`${who} ${what}`, "check its --data-dir; its /readyz says what it waits for");
  });
  return strangers.length > 0 ? strangers : [ok(`cluster ${cluster.clusterId}`)];
}

function checkAnswers({ others }: Survey): Verdict[] {
  return others.flatMap(({ error, member }) => {
    if (error === undefined) return [];
    if (member === undefined) return warning(error.message, "check --endpoint");
    const advice =
      'read its log and start it, or run "caucus doctor --data-dir DIR" there; if it has another address from here, add that to --endpoint';
    return { ...problem(error.message, advice), node: member.id };
  });
}

function checkQuorum({ cluster, nodes }: Survey): Verdict[] {
  const voters = cluster.members.filter(({ role }) => role === "voter").length;
  if (voters === 0) return [];
  const ready = nodes.filter(
    ({ member, readiness }) => member.role === "voter" && readiness.ready,
  ).length;
  const text = `${ready} of ${voters} voters are known to be ready`;
  if (ready > voters / 2) return [ok(text)];
  return [problem(`${text}, which is no majority`, `bring voters back, and ${RECOVERY_ADVICE}`)];
}

/** A cluster that is old as a whole works, so that is only a warning. */
function checkOldMembers({ nodes }: Survey): Verdict[] {
  const refused = nodes.flatMap(({ readiness }) =>
    readiness.reasons.filter((reason) => OF_OLD_MEMBER.test(reason)),
  );
  const old = nodes
    .filter(({ view }) => isReleaseTooOld(view.node.version))
    .map(({ member, view }) => describeOldMember(`node ${member.id}`, view.node.version));
  // One sentence for each node. Its own version is more exact than what a refusal says of it.
  const byNode = new Map([...refused, ...old].map((one) => [OF_OLD_MEMBER.exec(one)?.[0], one]));
  return [...byNode.values()].map((sentence) => {
    const [text = "", advice = ""] = sentence.split("; ");
    return (refused.length > 0 ? problem : warning)(text, advice);
  });
}

function checkOldAgents({ agents = [] }: Survey): Verdict[] {
  const old = agents.filter(({ version = "" }) => isReleaseTooOld(version));
  if (old.length === 0) return [];
  const text = [
    ...namesOf(old),
    `members of ${RELEASE} may refuse some calls of an agent before ${PREVIOUS_RELEASE}`,
  ].join("; ");
  return [warning(text, "upgrade these agents, which can skip releases")];
}

function namesOf(agents: NonNullable<Survey["agents"]>): string[] {
  return [
    ...agents
      .slice(0, NAMED_AGENTS_MAX)
      .map(({ id, version }) => printable(`the agent ${id} runs ${version}`)),
    ...(agents.length > NAMED_AGENTS_MAX ? [`${agents.length} agents differ in all`] : []),
  ];
}

function checkVersions({ agents = [], cluster, nodes }: Survey): Verdict[] {
  const buildOf = ({ member, view }: SurveyedNode): string =>
    `${view.node.version}, which knows state level ${member.knownStateLevel ?? cluster.stateLevel}`;
  const builds = [...new Set(nodes.map(buildOf))];
  const odd = agents.filter(
    ({ version }) =>
      version !== undefined &&
      !isReleaseTooOld(version) &&
      nodes.some(({ view }) => view.node.version !== version),
  );
  // `checkOldMembers` has the advice for these, which is not to go on.
  if (nodes.some(({ view }) => isReleaseTooOld(view.node.version))) return [];
  if (builds.length <= 1 && odd.length === 0) return builds.map(ok);
  const text = [
    ...nodes.map((node) => `node ${node.member.id} runs ${buildOf(node)}`),
    ...namesOf(odd),
    `the cluster is at level ${cluster.stateLevel}`,
  ].join("; ");
  return [warning(text, "finish the upgrade, one node at a time (docs/operating/upgrades.md)")];
}

/** A client gets different rights from members that differ in these. */
function checkSettings({ nodes }: Survey): Verdict[] {
  const idsBySetting = new Map<string, Map<number, number[]>>();
  for (const { member, metrics } of nodes) {
    for (const [setting, checksum] of metrics.byLabel("caucus_security_setting_checksum")) {
      idsBySetting.getOrInsert(setting, new Map()).getOrInsert(checksum, []).push(member.id);
    }
  }
  const differing = [...idsBySetting].filter(([, ids]) => ids.size > 1);
  if (differing.length > 0) {
    return differing.map(([setting, ids]) => {
      const groups = [...ids.values()].map(
        (same) => `node${same.length > 1 ? "s" : ""} ${same.join(", ")}`,
      );
      const what = `${setting.endsWith("-file") ? "the content of " : ""}--${setting}`;
      return warning(
        `${what} differs between ${groups.join(" and ")}`,
        "give all members the same, unless you are just changing it",
      );
    });
  }
  const [compared = []] = idsBySetting.get("secret-file")?.values() ?? [];
  return compared.length > 1
    ? [ok(`${compared.length} members have the same security settings`)]
    : [];
}

/** Metrics tell only their number, because the role monitor may not see the names of callers. */
function checkThrottles({ nodes }: Survey): Verdict[] {
  const [count = 0] = nodes
    .toSorted((a, b) => b.view.appliedIndex - a.view.appliedIndex)
    .flatMap(({ metrics }) => metrics.value("caucus_throttled_callers") ?? []);
  if (count === 0) return [];
  return [
    warning(
      `${count === 1 ? "1 caller is" : `${count} callers are`} throttled`,
      '"caucus throttle list" names them; once the trouble is over, run "caucus throttle delete CALLER"',
    ),
  ];
}

/** The outcome of backups is replicated, so the member that has applied most knows best. */
function checkBackup({ nodes }: Survey): Verdict[] {
  const [node] = nodes
    .filter(({ metrics }) => metrics.value("caucus_backup_failing") !== undefined)
    .sort((a, b) => b.view.appliedIndex - a.view.appliedIndex);
  if (node === undefined) return [];
  const read = (name: string): number => node.metrics.value(`caucus_backup_${name}`) ?? 0;
  const last = Math.max(
    read("last_success_timestamp_seconds"),
    read("last_download_timestamp_seconds"),
  );
  const age = Math.max(0, node.answeredMs / 1_000 - last);
  const text =
    last === 0 ? "no backup was ever made" : `the last backup is ${durationText(age)} old`;
  // If only --backup-command fails, there are newer files than the last success.
  const success =
    last === 0 ? "none has ever succeeded" : `the last good one is ${durationText(age)} old`;
  if (read("failing") === 1)
    return [problem(`scheduled backups fail, and ${success}`, '"caucus backup status" says why')];
  if (age <= 2 * (read("interval_seconds") || USUAL_BACKUP_SECONDS)) return [ok(text)];
  return [warning(text, 'run "caucus backup FILE", and give the nodes a --backup-dir')];
}
