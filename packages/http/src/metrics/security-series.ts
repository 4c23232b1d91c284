/** The metrics of TLS, of access and of the audit log. */
import { hash } from "node:crypto";
import type { AuditLog, JwtVerifier } from "@caucus/security";
import { AUDIT_LEVELS } from "@caucus/security/defaults";
import type { Registry } from "prom-client";
import type { AccessRefusals } from "../hooks/access-refusals.ts";
import type { HttpServerConfig } from "../options.ts";
import { counter, counterBy, gauge, gaugeBy, named } from "./series.ts";

export function declareTlsSeries(
  registry: Registry,
  { audit, gossip, isInsecure, jwt, security }: HttpServerConfig,
): void {
  const about = named(registry, "caucus");
  gauge(
    about(
      "insecure",
      "1 in mixed mode, with a secret but open gossip, and beyond loopback without a secret.",
    ),
    () =>
      Number(
        isInsecure ||
          security?.mode === "mixed" ||
          (security !== undefined && gossip?.isSealRequired === false),
      ),
  );
  if (security === undefined) return;
  gaugeBy(
    about("tls_certificate_expiry_timestamp_seconds", "When the certificates in use expire."),
    "use",
    () => [...security.counts().certificateEnds].map(([use, endMs]) => [use, endMs / 1_000]),
  );
  gaugeBy(
    about("tls_certificate_lifetime_seconds", "For how long those certificates were issued."),
    "use",
    () => [...(security.counts().certificateLifetimes ?? [])].map(([use, ms]) => [use, ms / 1_000]),
  );
  gaugeBy(
    about("security_setting_checksum", "Equal on all members that have the same setting."),
    "setting",
    () =>
      Object.entries({
        ...security.settings,
        "jwt-keys-file": "none",
        ...jwt?.settings,
        "audit-level": AUDIT_LEVELS.findLast((level) => audit?.log.wants(level)) ?? "none",
      }).map(([name, text]) => [name, checksumOf(text)]),
  );
  gauge(
    about("tls_plaintext_connections", "Open connections without TLS, in mixed mode."),
    () => security.counts().plaintextOpen,
  );
  counter(
    about("tls_plaintext_refused_total", "Connections that were refused for not using TLS."),
    () => security.counts().plaintextRefused,
  );
  counterBy(
    about("tls_handshake_failures_total", "Incoming TLS handshakes that did not finish."),
    "reason",
    () => Object.entries(security.counts().handshakeFailures),
  );
  counter(
    about(
      "tls_reload_failures_total",
      "Changes of secret or certificate files that were unusable.",
    ),
    () => security.counts().reloadFailures,
  );
  counterBy(
    about("peer_refused_total", "Calls and connections whose other end was not a proved member."),
    "reason",
    () => [...security.refusedPeers.counts],
  );
}

/** Only 16 bits, so that it does not help to guess a shared key of JWTs. */
function checksumOf(text: string): number {
  return hash("sha256", text, "buffer").readUInt16BE();
}

export function declareAccessSeries(registry: Registry, refusals: AccessRefusals): void {
  const about = named(registry, "caucus");
  counterBy(
    about("auth_failures_total", "Requests and streams without a valid credential."),
    "reason",
    () => [...refusals.failures],
  );
  counterBy(
    about("denied_total", "Requests and streams whose user lacked a right."),
    "action",
    () => [...refusals.denials],
  );
  counterBy(
    about("quota_refused_total", "Requests beyond a limit of their user, or a quota."),
    "code",
    () => [...refusals.limits],
  );
}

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
