/** What can be said about one running node. A check says nothing if the node lacks its metrics. */
import { runtimeWarnings } from "@caucus/daemon/machine";
import { durationText, ok, problem, type Verdict, warning } from "./finding.ts";
import { adviceOnHistory } from "./history-checks.ts";
import { FASTER_DISK, judgeFsync, judgeOpenFiles, judgeSpace } from "./machine-rules.ts";
import type { Survey, SurveyedNode } from "./survey.ts";

const DAY_SECONDS = 86_400;

/** Certificates from the secret are renewed while they have more time left than this. */
const CERTIFICATE_WARNING_SECONDS = 21 * DAY_SECONDS;
const CERTIFICATE_PROBLEM_SECONDS = 3 * DAY_SECONDS;
/** For short-lived certificates, these shares of their lifetime are less. */
const CERTIFICATE_WARNING_SHARE = 1 / 4;
const CERTIFICATE_PROBLEM_SHARE = 1 / 12;

const CLOCK_WARNING_SECONDS = 1;
/** From here on, members no longer trust each other's clocks. */
const CLOCK_PROBLEM_SECONDS = 5;

/** How a node's warning ends if its secret or certificate file has become unusable. */
const KEEPS_OLD_FILE = "; the node keeps using what it had";

/** The warnings of a node that the checks of its metrics report too, with advice. */
const TOLD_BY_METRICS =
  /^the (disk of this node is|clock of this node is|\w+ certificate expire|table \w+ is over|gossip table is)/;

/** The warnings of a node that belong to another check than its health. Each ends with its advice. */
const OF_CHECK = {
  versions: "--hold-state-level ",
  backup: "--backup-dir ",
  runtime: "the memory guard ",
} as const;

/** N57: how a member names another one that it refuses. */
export const OF_OLD_MEMBER: RegExp = /^node \d+ runs Caucus /;

export function warningsOf(check: keyof typeof OF_CHECK): (node: SurveyedNode) => Verdict[] {
  return ({ readiness }) =>
    readiness.reasons
      .filter((reason) => reason.startsWith(OF_CHECK[check]))
      .map((reason) => {
        const [text = "", ...advice] = reason.split("; ");
        return warning(text, advice.join("; "));
      });
}

const OF_CERTIFICATE = "the certificate in --tls-cert-file ";
const OF_CONSUL_FILES = "--consul-config-dir: ";

/** T42. Undefined for a warning about anything else. */
export function judgeOwnCertificate(reason: string): Verdict | undefined {
  if (!reason.startsWith(OF_CERTIFICATE)) return undefined;
  const ofName = reason.includes("is not valid for")
    ? "; if all clients use a name that it has, add that to --http-hosts"
    : "";
  return warning(reason, `clients that verify it can't connect, so issue it anew${ofName}`);
}

/** V31. Undefined for a warning about anything else. */
export function judgeConsulFiles(reason: string): Verdict | undefined {
  if (!reason.startsWith(OF_CONSUL_FILES)) return undefined;
  // Without its check, an instance would look healthy.
  if (reason.includes("only if its node has --local-script-checks"))
    return warning(reason, "restart the node with --local-script-checks");
  return / is critical\b/.test(reason)
    ? problem(reason, 'correct the file, and run "consul reload"')
    : warning(
        reason,
        'if your clients can do without it, take it out of the file, and run "consul reload"',
      );
}

export function checkConsulFiles({ readiness }: SurveyedNode): Verdict[] {
  return readiness.reasons.flatMap((reason) => judgeConsulFiles(reason) ?? []);
}

/** A leader stays ready with this warning, since no other node would serve better. */
const READ_STALL = "the leader can't confirm reads";

const HAS_EXPIRED = / has expired(:|$)/;

export function checkHealth({ metrics, readiness, view, whyNoMetrics }: SurveyedNode): Verdict[] {
  const advice = `see "caucus cluster explain", the node's log and docs/operating/troubleshooting.md`;
  const { ready, reasons } = readiness;
  const stalls = reasons.filter((reason) => reason.startsWith(READ_STALL));
  const untold = reasons
    .filter((reason) => !stalls.includes(reason) && !OF_OLD_MEMBER.test(reason))
    .filter((reason) => (judgeConsulFiles(reason) ?? judgeOwnCertificate(reason)) === undefined)
    .filter((reason) => !Object.values(OF_CHECK).some((start) => reason.startsWith(start)))
    .filter((reason) => whyNoMetrics !== undefined || !TOLD_BY_METRICS.test(reason));
  const verdicts = ready
    ? [ok(`ready, as ${view.node.role}`), ...untold.map((reason) => warning(reason, advice))]
    : [problem(`not ready: ${reasons.join("; ")}`, advice)];
  for (const stall of stalls)
    verdicts.push(
      problem(stall, "bring back the voter that has failed, or the one that is behind"),
    );
  if (metrics.value("caucus_kv_differs") === 1) {
    verdicts.push(problem("its data is damaged, or differs from that of other members", advice));
  }
  if (whyNoMetrics !== undefined) {
    const text = `clock, certificates, disk, open files and backups were not checked: ${whyNoMetrics}`;
    verdicts.push(warning(text, "try again, with a credential that has the role monitor"));
  }
  return verdicts;
}

export function checkCertificates({ answeredMs, metrics, readiness }: SurveyedNode): Verdict[] {
  const ends = metrics
    .byLabel("caucus_tls_certificate_expiry_timestamp_seconds")
    .toSorted((a, b) => a[1] - b[1]);
  const verdicts = ends.map(([use, endSeconds]) => {
    const left = endSeconds - answeredMs / 1_000;
    const text = `the ${use} certificate ${left < 0 ? "has expired" : `expires in ${durationText(left)}`}`;
    const lifetime =
      metrics.value("caucus_tls_certificate_lifetime_seconds", use) ?? Number.POSITIVE_INFINITY;
    if (left >= Math.min(CERTIFICATE_WARNING_SECONDS, lifetime * CERTIFICATE_WARNING_SHARE))
      return ok(text);
    const isUrgent =
      left < Math.min(CERTIFICATE_PROBLEM_SECONDS, lifetime * CERTIFICATE_PROBLEM_SHARE);
    return (isUrgent ? problem : warning)(
      text,
      "replace its file; the node reloads it without a restart",
    );
  });
  const flaws = readiness.reasons.flatMap((reason) => judgeOwnCertificate(reason) ?? []);
  return [...flaws, ...verdicts].filter(({ severity }, place) => place === 0 || severity !== "ok");
}

/** By the action, for refusals that have nothing to do with a credential. */
const ADVICE_ON: ReadonlyMap<string, string> = new Map([
  ["a host name", "if the name is yours, add it to the node's --http-hosts"],
  ["a registration", "its service may be missing without an error; the node's log names it"],
]);

export function checkClients({
  refusedClients = [],
}: Pick<SurveyedNode, "refusedClients">): Verdict[] {
  return refusedClients.map(({ action, address, ago_ms, count, user, why }) => {
    const who = user === null ? `a client at ${address}` : `${user} at ${address}`;
    const when = `${count === 1 ? "once" : `${count} times, last`} ${durationText(ago_ms / 1_000)} ago`;
    const ofPort = action.startsWith("etcd ")
      ? "; for all certificates, see --etcd-certificate-role"
      : "";
    const grant = user?.startsWith("consul:")
      ? 'a policy with "consul acl token update"'
      : `a role with "caucus auth user set"${ofPort}`;
    const advice = HAS_EXPIRED.test(why)
      ? "if it is yours, give it a new credential"
      : user === null
        ? "if it is yours, correct its credential, or the member's options for TLS"
        : `if it needs that, give it ${grant}`;
    return warning(
      `${who} was refused ${when} (${action}): ${why}`,
      ADVICE_ON.get(action) ?? advice,
    );
  });
}

/** Compares with the median of all members, because this machine's clock may be the wrong one. */
export function checkClock(node: SurveyedNode, { nodes }: Survey): Verdict[] {
  const all = nodes.flatMap((one) => clockOf(one) ?? []).sort((a, b) => a.offset - b.offset);
  // Of two in the middle, trust the one that agrees better with this machine.
  const [median] = all
    .slice((all.length - 1) >> 1, (all.length >> 1) + 1)
    .sort((a, b) => Math.abs(a.offset) - Math.abs(b.offset));
  const own = clockOf(node);
  const advice = "correct it, and check the machine's time synchronization";
  const textOf = (seconds: number): string =>
    `its clock is ${durationText(Math.abs(seconds))} ${seconds > 0 ? "ahead of" : "behind"} the others`;
  const known = node.metrics.value("caucus_raft_clock_error_seconds") ?? 0;
  if (known !== 0) return [problem(textOf(known), advice)];
  if (own === undefined || median === undefined || all.length < 2) return [];
  const difference = own.offset - median.offset;
  const doubt = own.doubt + median.doubt;
  const certain = Math.abs(difference) - doubt;
  if (certain < CLOCK_WARNING_SECONDS)
    return [ok(`its clock is within ${durationText(Math.abs(difference) + doubt)} of the median`)];
  return [(certain < CLOCK_PROBLEM_SECONDS ? warning : problem)(textOf(difference), advice)];
}

/** In seconds: how far the node's clock is ahead of this machine's, and how wrong that may be. */
function clockOf({
  answeredMs,
  askedMs,
  metrics,
}: SurveyedNode): { readonly offset: number; readonly doubt: number } | undefined {
  const time = metrics.value("caucus_time_seconds");
  if (time === undefined) return undefined;
  return { offset: time - (askedMs + answeredMs) / 2_000, doubt: (answeredMs - askedMs) / 2_000 };
}

export function checkFsync({ metrics }: SurveyedNode): Verdict[] {
  const waited = metrics.value("caucus_raft_disk_wait_seconds") ?? 0;
  if (waited >= 1)
    return [warning(`a write has been pending for ${durationText(waited)}`, FASTER_DISK)];
  const syncs = (part: string, label?: string): number =>
    metrics.value(`caucus_storage_fsync_duration_seconds_${part}`, label) ?? 0;
  const count = syncs("count");
  if (count === 0) return [];
  const stalls = count - syncs("bucket", "0.25");
  if (stalls <= 1 + count / 100) return [judgeFsync(syncs("sum") / count)];
  return [warning(`${stalls} of ${count} fsyncs took more than 250 ms`, FASTER_DISK)];
}

export function checkSpace({ metrics }: SurveyedNode): Verdict[] {
  const [state] = metrics.byLabel("caucus_disk_state").find(([, value]) => value === 1) ?? [];
  const freeBytes = metrics.value("caucus_disk_free_bytes");
  // A node without a disk reports an infinite number.
  if (state === undefined || freeBytes === undefined || !Number.isFinite(freeBytes)) return [];
  const freeInodes = metrics.value("caucus_disk_free_inodes");
  return [judgeSpace(state, freeBytes, freeInodes, adviceOnHistory(metrics))];
}

export function checkRuntime({ metrics: { nodejsVersion } }: SurveyedNode): Verdict[] {
  if (nodejsVersion === undefined) return [];
  return runtimeWarnings(nodejsVersion).map(({ advice, text }) => warning(text, advice));
}

export function checkOpenFiles({ metrics }: SurveyedNode): Verdict[] {
  const [open, max] = [metrics.value("process_open_fds"), metrics.value("process_max_fds")];
  return open === undefined || max === undefined ? [] : [judgeOpenFiles(open, max)];
}

/** What would happen if this node were restarted now. */
export function checkRestart(node: SurveyedNode, { cluster, nodes }: Survey): Verdict[] {
  const { member, readiness, view } = node;
  const risks = readiness.reasons
    .filter((reason) => reason.endsWith(KEEPS_OLD_FILE))
    .map((reason) =>
      problem(
        `it may not start again: ${reason.replace(KEEPS_OLD_FILE, "")}`,
        "repair that file first",
      ),
    );
  if (view.node.storage === "memory") {
    risks.push(
      warning(
        "it would lose its data, which is only in memory",
        "start it with --data-dir, and without --storage memory",
      ),
    );
  }
  const voters = cluster.members.filter(({ role }) => role === "voter").length;
  const left = nodes.filter(
    (one) => one !== node && one.member.role === "voter" && one.readiness.ready,
  );
  const withRoom = left.filter((one) =>
    checkSpace(one).every(({ severity }) => severity !== "problem"),
  );
  if (member.role === "voter" && withRoom.length <= voters / 2) {
    const text =
      left.length <= voters / 2
        ? `the cluster would be down meanwhile: ${left.length} of ${voters} voters would be ready`
        : `puts would be refused meanwhile: ${withRoom.length} of ${voters} voters would have disk space`;
    risks.push(
      warning(text, voters < 3 ? "run at least three voters" : "repair the other voters first"),
    );
  }
  if (cluster.joint)
    risks.push(
      warning(
        "a change of the membership is in progress, and may need it",
        "wait until that is done",
      ),
    );
  if (risks.length > 0) return risks;
  return [
    ok(view.node.role === "leader" ? "safe; it would hand over its leadership first" : "safe"),
  ];
}
