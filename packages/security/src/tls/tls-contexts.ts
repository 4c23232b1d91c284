/** Turns what a node was given into what TLS needs. The result is replaced whole, never changed. */
import { constants } from "node:crypto";
import { createSecureContext, type SecureContext, type TlsOptions } from "node:tls";
import {
  authorityBundle,
  type CertifiedKey,
  CLUSTER_SERVER_NAME,
  DAY_MS,
  issueCertificate,
  MEMBER_URI,
} from "../certificates/authority.ts";
import {
  endOf,
  parseCertificates,
  type ServedHosts,
  whyClientsRefuse,
} from "../certificates/own-certificates.ts";
import { nextAnchorChangeMs, withTrustAnchors } from "../certificates/trust-anchors.ts";
import type { SecurityMaterial } from "./security-material.ts";

/** The name that members ask each other for (SNI). */
export const PEER_SERVER_NAME = "peer.caucus.internal";

const LIFETIME_MS = 30 * DAY_MS;

export interface TlsContexts {
  readonly material: SecurityMaterial;
  readonly issuedAtMs: number;
  /** When one of the operator's CAs begins or ends in a way that TLS does not notice by itself. */
  readonly staleAtMs: number;
  /** The CA certificates of the secrets, as PEM. */
  readonly authorities: string;
  readonly serverOptions: TlsOptions;
  /** For clients that ask for one of these names (SNI). */
  readonly byName: ReadonlyMap<string, SecureContext>;
  /** For both ends of connections between members. */
  readonly peer: SecureContext;
  /** Why clients would refuse the operator's server certificate, as sentences. */
  readonly flaws: readonly string[];
  /** For each use, the certificate that expires first. */
  readonly ends: ReadonlyMap<string, Validity>;
}

interface Validity {
  /** Since the epoch. */
  readonly endMs: number;
  readonly lifetimeMs: number;
}

export interface CertificateSubject {
  /** Host names and IP addresses at which clients reach the node. */
  readonly hosts: readonly string[];
  readonly served: ServedHosts;
  /** Undefined for a node without Raft. */
  readonly memberKey: string | undefined;
}

const PROTOCOL: TlsOptions = {
  ciphers: "ECDHE+AESGCM:ECDHE+CHACHA20",
  // A resumed or renegotiated session could carry an identity that was verified by other rules.
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
};

export async function createTlsContexts(
  material: SecurityMaterial,
  subject: CertificateSubject,
  nowMs: number,
): Promise<TlsContexts> {
  const authorities = await authorityBundle(material.ring);
  const derived = await deriveCertificate(material, subject, nowMs);
  const { clientCa, minVersion = "TLSv1.2", server = derived } = material;
  const forClients = {
    ...PROTOCOL,
    minVersion,
    ca: authorities + withTrustAnchors(clientCa ?? "", nowMs),
  };
  const forPeers = material.peer ?? { ...derived, ca: authorities };
  const peer = createSecureContext({
    ...forPeers,
    ca: withTrustAnchors(forPeers.ca, nowMs),
    minVersion: "TLSv1.3",
  });
  const byName = new Map([[PEER_SERVER_NAME, peer]]);
  if (derived !== undefined)
    byName.set(CLUSTER_SERVER_NAME, createSecureContext({ ...forClients, ...derived }));
  const serverOptions: TlsOptions = {
    ...forClients,
    ...server,
    // In this order: browsers and curl offer both and must get HTTP/1.1; gRPC offers only h2.
    ALPNProtocols: ["http/1.1", "h2"],
    requestCert: true,
    // Clients with a token need no certificate. `identify` looks at the result of the verification.
    rejectUnauthorized: false,
  };
  const ends = endsOf({
    server: server?.cert,
    peer: forPeers.cert,
    peer_ca: material.peer?.ca,
    client_ca: clientCa,
  });
  const staleAtMs = Math.min(
    ...[clientCa ?? "", forPeers.ca].map((pem) => nextAnchorChangeMs(pem, nowMs)),
  );
  const flaws = (material.server ? whyClientsRefuse(material.server.cert, subject.served) : []).map(
    (why) => `the certificate in --tls-cert-file ${why}`,
  );
  return {
    material,
    issuedAtMs: nowMs,
    staleAtMs,
    authorities,
    serverOptions,
    byName,
    peer,
    flaws,
    ends,
  };
}

/** Undefined with an agent secret, which can't issue certificates. */
async function deriveCertificate(
  { ring: [secret] }: SecurityMaterial,
  { hosts, memberKey }: CertificateSubject,
  nowMs: number,
): Promise<CertifiedKey | undefined> {
  if (secret.kind === "agent") return undefined;
  const names = [
    CLUSTER_SERVER_NAME,
    ...new Set(["localhost", "127.0.0.1", "::1", ...hosts]),
  ] as const;
  return await issueCertificate(secret, {
    nowMs,
    lifetimeMs: LIFETIME_MS,
    names: memberKey === undefined ? names : [MEMBER_URI + memberKey, ...names],
    usages: memberKey === undefined ? ["serverAuth"] : ["serverAuth", "clientAuth"],
  });
}

function endsOf(byUse: Readonly<Record<string, string | undefined>>): Map<string, Validity> {
  const ends = new Map<string, Validity>();
  for (const [use, pem] of Object.entries(byUse)) {
    if (pem === undefined) continue;
    const first = parseCertificates(pem).reduce((a, b) => (endOf(b) < endOf(a) ? b : a));
    ends.set(use, { endMs: endOf(first), lifetimeMs: endOf(first) - Date.parse(first.validFrom) });
  }
  return ends;
}
