import type { Registry } from "prom-client";
import type { HttpServerConfig } from "../options.ts";
import { counter, counterBy, gauge, gaugeBy, named } from "./series.ts";

export function declareTlsSeries(
  registry: Registry,
  { gossip, isInsecure, security }: HttpServerConfig,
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
