/** Decides who is at the other end of a connection, from the certificate that TLS has verified. */
import { X509Certificate } from "node:crypto";
import type { PeerCertificate, TLSSocket } from "node:tls";
import { printable } from "@caucus/base";
import { MEMBER_URI, ROOT_URI } from "../certificates/authority.ts";
import { certificatesOf, endOf, namesIn } from "../certificates/own-certificates.ts";
import { weaknessesOf } from "../certificates/weaknesses.ts";
import { formatKeyId } from "../secrets/secret.ts";
import type { SecurityMaterial } from "./security-material.ts";

export const REFUSAL_REASONS = [
  "anonymous", // no certificate
  "chain", // not issued by a CA that this node trusts, or too weak
  "expired",
  "future",
  "usage", // made for servers only, or for clients only
  "role", // valid, but not that of a member
  "key", // that of another member than the one it should be
] as const;

export interface TlsRefusal {
  readonly reason: (typeof REFUSAL_REASONS)[number];
  readonly message: string;
}

interface Verified {
  /** The end of the certificate, in ms since the epoch. A connection may outlast it. */
  readonly expiresAtMs: number;
  /** Who vouches for it: the secret with this key id, or the CAs of one of the operator's files. */
  readonly issuer: number | "clientCa" | "peer";
}

export type TlsIdentity =
  | ({ readonly kind: "root" } & Verified)
  /** `key` is undefined only for an operator's own certificate that names no member key. */
  | ({ readonly kind: "member"; readonly key: string | undefined } & Verified)
  /** `name` is the certificate's first URI, or else its common name; empty if it has neither. */
  | ({
      readonly kind: "client";
      readonly name: string;
      /** As etcd reads it: the last one, without escapes. */
      readonly commonName?: string;
    } & Verified)
  /** `refusal` is present if a certificate was shown, and says why it does not count. */
  | { readonly kind: "none"; readonly refusal?: TlsRefusal };

export const NOBODY: TlsIdentity = { kind: "none" };

/**
 * T30: `isBetweenPeers` says that the handshake trusted only the CAs for members. Otherwise it
 * trusted the secrets and the CAs for clients, and the signature tells which of them it was.
 */
export function identify(
  socket: TLSSocket,
  material: SecurityMaterial,
  isBetweenPeers: boolean,
): TlsIdentity {
  // `getPeerX509Certificate` never frees the rest of the chain, which anybody can send.
  const shown: Partial<PeerCertificate> | null = socket.getPeerCertificate();
  const bytes = shown?.raw;
  if (bytes === undefined) return NOBODY;
  const certificate = new X509Certificate(bytes);
  if (!socket.authorized) return unverified(socket, certificate, material, isBetweenPeers);
  const { peer, ring } = material;
  const expiresAtMs = endOf(certificate);
  const uris = namesIn(certificate, "URI");
  const key = uris.find((uri) => uri.startsWith(MEMBER_URI))?.slice(MEMBER_URI.length);
  if (isBetweenPeers && peer !== undefined) {
    const hosts = namesIn(certificate, "DNS").map((host) => host.toLowerCase());
    return peer.allowedNames.some((name) => hosts.includes(name.toLowerCase()))
      ? { kind: "member", key, expiresAtMs, issuer: "peer" }
      : refused("role", certificate, "has none of the names in --peer-allowed-names");
  }
  const secret = ring.find(({ authorityPublicKey }) => certificate.verify(authorityPublicKey));
  const verified = { expiresAtMs, issuer: secret?.keyId ?? "clientCa" } as const;
  if (secret !== undefined) {
    if (uris.includes(ROOT_URI)) return { kind: "root", ...verified };
    if (key !== undefined && peer === undefined) return { kind: "member", key, ...verified };
  }
  const name = uris[0] ?? commonName(certificate.subject);
  return (name === "" && secret !== undefined) || name.startsWith("caucus://")
    ? refused("role", certificate, "has no name, or one that its issuer may not give")
    : { kind: "client", name, commonName: [shown?.subject?.CN].flat().at(-1) ?? "", ...verified };
}

/** Why `identity` is not that of a member, or not of the member with `key`; undefined if it is. */
export function whyNotMember(identity: TlsIdentity, key?: string): TlsRefusal | undefined {
  if (identity.kind === "none") {
    return identity.refusal ?? { reason: "anonymous", message: "no certificate was shown" };
  }
  if (identity.kind !== "member") {
    const whose = identity.kind === "root" ? "root" : quoted(identity.name);
    return { reason: "role", message: `the certificate belongs to ${whose}, not to a member` };
  }
  if (key === undefined || identity.key === undefined || identity.key === key) return undefined;
  return {
    reason: "key",
    message: `the certificate belongs to member ${identity.key}, not ${key}`,
  };
}

function unverified(
  socket: TLSSocket,
  certificate: X509Certificate,
  { clientCa, peer, ring }: SecurityMaterial,
  isBetweenPeers: boolean,
): TlsIdentity {
  const { validFrom, validTo } = certificate;
  const validity = `valid from ${validFrom} to ${validTo}, and this node's clock says ${new Date().toISOString()}`;
  switch (String(socket.authorizationError)) {
    case "CERT_HAS_EXPIRED":
      return refused("expired", certificate, `or its CA has expired: it is ${validity}`);
    case "CERT_NOT_YET_VALID":
      return refused("future", certificate, `or its CA is not valid yet: it is ${validity}`);
    case "INVALID_PURPOSE":
      return refused(
        "usage",
        certificate,
        "is not made for this end of a connection, or its issuer is not made to issue it; see their key usages",
      );
    case "INVALID_CA":
    case "PATH_LENGTH_EXCEEDED":
      return refused("chain", certificate, "is from a CA whose basic constraints don't allow that");
    case "UNSPECIFIED":
      return refused("chain", certificate, whyUnspecified(socket));
    default: {
      const issuer = quoted(commonName(certificate.issuer));
      const own = ring.map(({ keyId }) => formatKeyId(keyId)).join(" and ");
      const ofSecret = `the CA of its secret (id ${own})`;
      const amongPeers = peer === undefined ? ofSecret : "--peer-ca-file";
      const amongClients =
        clientCa === undefined
          ? `${ofSecret}, because it has no --client-ca-file`
          : `--client-ca-file and ${ofSecret}`;
      const trusted = isBetweenPeers ? amongPeers : amongClients;
      return refused(
        "chain",
        certificate,
        `is from ${issuer}, which can't be verified: this node trusts only ${trusted}`,
      );
    }
  }
}

/** T42: the CA may well be trusted, so it must not be blamed. */
function whyUnspecified(socket: TLSSocket): string {
  try {
    const why = weaknessesOf(certificatesOf(socket)).join(", and ");
    if (why !== "") return why;
  } catch {
    // The other end may have sent a key that can't be read.
  }
  return 'breaks a rule of TLS, such as a name constraint or a critical extension; "openssl verify -auth_level 2" says which';
}

export function refused(
  reason: TlsRefusal["reason"],
  { subject }: X509Certificate,
  why: string,
): TlsIdentity {
  const message = `the certificate of ${quoted(commonName(subject))} ${why}`;
  return { kind: "none", refusal: { reason, message } };
}

/** Node gives one line for each part of a name, and undefined for an empty name. */
function commonName(distinguishedName = ""): string {
  return (
    distinguishedName
      .split("\n")
      .find((part) => part.startsWith("CN="))
      ?.slice(3) ?? ""
  );
}

function quoted(foreignText: string): string {
  return `"${printable(foreignText.slice(0, 64))}"`;
}
