/** E60: `/health`, `/livez` and `/readyz` with the named checks of etcd 3.6. */
import { alarmsOf } from "./health.ts";
import type { ServiceParts } from "./service-parts.ts";

/** Shorter than the time that load balancers usually give a health check. */
const CHECK_MS = 1_000;

export interface Page {
  readonly status: number;
  /** Default JSON. */
  readonly type?: string;
  readonly text: string;
}

/** Resolves with the reason of its failure, or with undefined. */
type Check = (parts: ServiceParts) => Promise<string | undefined>;

const CHECKS: Readonly<Record<string, Check>> = {
  // A member that waits for its cluster can't read either, but a restart would not help it.
  "/livez/serializable_read": async ({ server }) =>
    server.config.service.isPoisoned ? "RANGE ERROR" : undefined,
  "/readyz/data_corruption": async (parts) =>
    alarmsOf(parts).includes("CORRUPT") ? "ALARM CORRUPT" : undefined,
  "/readyz/serializable_read": (parts) => whyUnreadable(parts, "local"),
  "/readyz/linearizable_read": (parts) => whyUnreadable(parts, "linearizable"),
  "/readyz/non_learner": async ({ member }) =>
    member.status().role === "learner" ? "this member is a learner" : undefined,
};

export const PROBE_PATHS: readonly string[] = [
  "/health",
  "/livez",
  "/readyz",
  ...Object.keys(CHECKS),
];

/** `path` is one of {@link PROBE_PATHS}. */
export async function answerProbe(
  parts: ServiceParts,
  path: string,
  query: URLSearchParams,
): Promise<Page> {
  const excluded = query.getAll("exclude");
  if (path === "/health") {
    const alarm = alarmsOf(parts).find((name) => !excluded.includes(name));
    const consistency = query.get("serializable") === "true" ? "local" : "linearizable";
    const reason = alarm ? `ALARM ${alarm}` : ((await whyUnreadable(parts, consistency)) ?? "");
    return {
      status: reason ? 503 : 200,
      text: JSON.stringify({ health: String(!reason), reason }),
    };
  }
  let [lines, hasFailed] = ["", false];
  for (const [own, check] of Object.entries(CHECKS)) {
    const [, group, name = ""] = own.split("/");
    if (path !== own && (path !== `/${group}` || excluded.includes(name))) continue;
    const reason = await check(parts);
    hasFailed ||= reason !== undefined;
    lines += reason === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${reason}\n`;
  }
  if (hasFailed) return { status: 503, type: "text/plain", text: `${lines}\n` };
  return { status: 200, type: "text/plain", text: `${query.has("verbose") ? lines : ""}ok\n` };
}

async function whyUnreadable(
  { member, server }: ServiceParts,
  consistency: "linearizable" | "local",
): Promise<string | undefined> {
  if (consistency === "linearizable" && member.isCutOff) return "RAFT NO LEADER";
  return server.service.history({ consistency, timeoutMs: CHECK_MS }).then(
    () => undefined,
    () => "RANGE ERROR",
  );
}
