/** The metrics of TLS, of access and of the audit log. */
import { hash } from "node:crypto";
import type { AuditLog, JwtVerifier } from "@caucus/security";
import { AUDIT_LEVELS } from "@caucus/security/defaults";
import type { Registry } from "prom-client";
import type { AccessRefusals } from "../auth/access-refusals.ts";
import type { ServerConfig } from "../options.ts";
import { Series } from "./series.ts";

export function declareTlsSeries(
  registry: Registry,
  { access, audit, gossip, isInsecure, jwt, security }: ServerConfig,
): void {
  const series = new Series(registry, "caucus");
  series.gauge(
    "insecure",
    "1 in mixed mode, with a secret but open gossip, and beyond loopback without a secret.",
    () =>
      Number(
        isInsecure ||
          security?.mode === "mixed" ||
          (security !== undefined && gossip?.isSealRequired === false),
      ),
  );
  if (security === undefined) return;
  series.gauge(
    "auth_credentials_expiring",
    "Credentials that clients use at this member, and that expire soon or just have.",
    () => access?.expiring.list().length ?? 0,
  );
  series.gaugeBy(
    "tls_certificate_expiry_timestamp_seconds",
    "When the certificates in use expire.",
    "use",
    () => [...security.counts().certificateEnds].map(([use, endMs]) => [use, endMs / 1_000]),
  );
  series.gaugeBy(
    "tls_certificate_lifetime_seconds",
    "For how long those certificates were issued.",
    "use",
    () => [...(security.counts().certificateLifetimes ?? [])].map(([use, ms]) => [use, ms / 1_000]),
  );
  series.gaugeBy(
    "security_setting_checksum",
    "Equal on all members that have the same setting.",
    "setting",
    () =>
      Object.entries({
        ...security.settings,
        "jwt-keys-file": "none",
        ...jwt?.settings,
        "audit-level": AUDIT_LEVELS.findLast((level) => audit?.log.wants(level)) ?? "none",
      }).map(([name, text]) => [name, checksumOf(text)]),
  );
  series.gauge(
    "tls_plaintext_connections",
    "Open connections without TLS, in mixed mode.",
    () => security.counts().plaintextOpen,
  );
  series.counter(
    "tls_plaintext_refused_total",
    "Connections that were refused for not using TLS.",
    () => security.counts().plaintextRefused,
  );
  series.counterBy(
    "tls_handshake_failures_total",
    "Incoming TLS handshakes that did not finish.",
    "reason",
    () => Object.entries(security.counts().handshakeFailures),
  );
  series.counter(
    "tls_reload_failures_total",
    "Changes of secret or certificate files that were unusable.",
    () => security.counts().reloadFailures,
  );
  series.counterBy(
    "peer_refused_total",
    "Calls and connections whose other end was not a proved member.",
    "reason",
    () => [...security.refusedPeers.counts],
  );
}

/** Only 16 bits, so that it does not help to guess a shared key of JWTs. */
function checksumOf(text: string): number {
  return hash("sha256", text, "buffer").readUInt16BE();
}

export function declareAccessSeries(registry: Registry, refusals: AccessRefusals): void {
  const series = new Series(registry, "caucus");
  series.counterBy(
    "auth_failures_total",
    "Requests and streams without a valid credential.",
    "reason",
    () => [...refusals.failures],
  );
  series.counterBy(
    "denied_total",
    "Requests and streams whose user lacked a right.",
    "action",
    () => [...refusals.denials],
  );
  series.counterBy(
    "quota_refused_total",
    "Requests beyond a limit of their user, or a quota.",
    "code",
    () => [...refusals.limits],
  );
}

export function declareAuditSeries(registry: Registry, log: AuditLog | undefined): void {
  const series = new Series(registry, "caucus_audit");
  series.counter("lines_total", "Lines written to the audit log.", () => log?.counts.lines ?? 0);
  series.counterBy("skipped_total", "Events that got no line, by reason.", "reason", () => [
    ["collapsed", log?.counts.collapsed ?? 0],
    ["lost", log?.counts.lost ?? 0],
  ]);
  series.counter(
    "write_failures_total",
    "Failed attempts to write the audit log.",
    () => log?.counts.writeFailures ?? 0,
  );
  series.gauge("queued_bytes", "Lines that wait for the disk.", () => log?.counts.queuedBytes ?? 0);
}

export function declareJwtSeries(registry: Registry, jwt: JwtVerifier | undefined): void {
  const series = new Series(registry, "caucus_jwt");
  series.gauge("keys", "Keys with which JWTs are verified.", () => jwt?.counts.keys ?? 0);
  series.gauge("cached", "Verified JWTs that are remembered.", () => jwt?.counts.cached ?? 0);
  series.counter(
    "reload_failures_total",
    "Failed attempts to read the JWT keys.",
    () => jwt?.counts.reloadFailures ?? 0,
  );
}
