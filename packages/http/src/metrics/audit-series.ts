import type { AuditLog, JwtVerifier } from "@caucus/security";
import type { Registry } from "prom-client";
import { counter, counterBy, gauge, named } from "./series.ts";

export function declareAuditSeries(registry: Registry, log: AuditLog | undefined): void {
  const about = named(registry, "caucus_audit");
  counter(about("lines_total", "Lines written to the audit log."), () => log?.counts.lines ?? 0);
  counterBy(about("skipped_total", "Events that got no line, by reason."), "reason", () => [
    ["collapsed", log?.counts.collapsed ?? 0],
    ["lost", log?.counts.lost ?? 0],
  ]);
  counter(
    about("write_failures_total", "Failed attempts to write the audit log."),
    () => log?.counts.writeFailures ?? 0,
  );
  gauge(about("queued_bytes", "Lines that wait for the disk."), () => log?.counts.queuedBytes ?? 0);
}

export function declareJwtSeries(registry: Registry, jwt: JwtVerifier | undefined): void {
  const about = named(registry, "caucus_jwt");
  gauge(about("keys", "Keys with which JWTs are verified."), () => jwt?.counts.keys ?? 0);
  gauge(about("cached", "Verified JWTs that are remembered."), () => jwt?.counts.cached ?? 0);
  counter(
    about("reload_failures_total", "Failed attempts to read the JWT keys."),
    () => jwt?.counts.reloadFailures ?? 0,
  );
}
