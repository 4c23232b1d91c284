import { type FromSchema, reportsSchema } from "@caucus/api";
import type { ClusterAdministration } from "@caucus/node";
import { plain } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";

/** However many pages are open, the members are asked only this often. */
const SHARED_MS = 500;

type ReportsBody = FromSchema<(typeof reportsSchema.response)[200]>;

export function registerReportRoute(app: TypedApp, member: ClusterAdministration): void {
  let shared: { readonly body: Promise<ReportsBody>; untilMs: number } | undefined;
  app.get("/api/cluster/reports", plain("cluster:view", reportsSchema), () => {
    if (shared !== undefined && performance.now() < shared.untilMs) return shared.body;
    const untilMs = performance.now() + SHARED_MS;
    const asking = { body: reportsOf(member), untilMs: Number.POSITIVE_INFINITY };
    shared = asking;
    return asking.body.finally(() => {
      asking.untilMs = untilMs;
    });
  });
}

async function reportsOf(member: ClusterAdministration): Promise<ReportsBody> {
  const members = (await member.survey()).map(({ label: id, report }) => {
    if (report === undefined) return { id, answers: false, report: null };
    const { commits, disk, reads, revision, syncs, warnings } = report;
    const body = {
      applied_index: report.appliedIndex,
      revision,
      reads,
      warnings,
      commits,
      commit_micros: Math.round(1_000 * report.commitMs),
      syncs,
      sync_micros: Math.round(1_000 * report.syncMs),
      disk:
        disk === undefined
          ? null
          : { state: disk.state, size_bytes: disk.sizeBytes, free_bytes: disk.freeBytes },
      events: report.events.map(({ atMs, text }) => ({ at_ms: atMs, text })),
    };
    return { id, answers: true, report: body };
  });
  return { members };
}
