/** What a certificate from the CAs for clients must pass after TLS has verified it. */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import {
  certificatesOf,
  isValidAt,
  isValidFor,
  parseCertificates,
} from "../certificates/own-certificates.ts";
import { isListOf, serialOf } from "../certificates/revocation-list.ts";
import type { SecurityMaterial } from "./security-material.ts";
import { refused, type TlsIdentity } from "./tls-identity.ts";

interface Link {
  readonly certificate: X509Certificate;
  readonly serial: string;
  /** As {@link comparableName} gives it. */
  readonly issuer: string;
}

interface Revoked {
  readonly serials: ReadonlySet<string>;
  /** Undefined if the list is of no CA in the file. Then its serials count for every issuer, as in etcd. */
  readonly issuer: string | undefined;
}

/** Kept for open connections, so that a new list is applied to them without verifying a signature. */
const chains = new WeakMap<TLSSocket, readonly Link[]>();

export class ClientRules {
  readonly #authorities: readonly X509Certificate[];
  readonly #names: readonly string[];
  readonly #revoked: readonly Revoked[];

  constructor({ clientCa, clientNames = [], revocationLists = [] }: SecurityMaterial) {
    this.#authorities = clientCa === undefined ? [] : parseCertificates(clientCa);
    this.#names = clientNames;
    this.#revoked = revocationLists.map((list) => {
      const authority = this.#authorities.find((one) => isListOf(list, one));
      return { serials: list.serials, issuer: authority && comparableName(authority.subject) };
    });
  }

  /** Returns `identity` itself if it stands, and otherwise nobody, with the reason. */
  judge(socket: TLSSocket, identity: TlsIdentity): TlsIdentity {
    if (identity.kind !== "client" || identity.issuer !== "clientCa") return identity;
    if (this.#names.length + this.#revoked.length === 0) return identity;
    const chain = chains.get(socket) ?? this.#chainOf(socket);
    chains.set(socket, chain);
    const own = chain[0]?.certificate;
    if (own === undefined) {
      const message = "the certificate must be sent with exactly the CAs that have issued it";
      return { kind: "none", refusal: { reason: "chain", message } };
    }
    const revoked = chain.find((link) => this.#isRevoked(link));
    if (revoked !== undefined)
      return refused("chain", revoked.certificate, "is revoked in --client-crl-file");
    return this.#names.length === 0 || this.#names.some((name) => isValidFor(own, name))
      ? identity
      : refused("role", own, "has none of the names in --client-allowed-names");
  }

  /** A CA is known by its name alone, so its list also holds after it has got a new key (RFC 5280 §5). */
  #isRevoked(link: Link): boolean {
    return this.#revoked.some(
      ({ issuer = link.issuer, serials }) => serials.has(link.serial) && issuer === link.issuer,
    );
  }

  /**
   * From the client's certificate up to its root, without that; empty if it reaches no CA of the file.
   * Node.js links what the client has sent by names alone, so a look-alike could hide a revoked CA.
   * So could an expired certificate with the same key, which TLS passes over and lists leave out.
   */
  #chainOf(socket: TLSSocket): readonly Link[] {
    try {
      const sent = certificatesOf(socket);
      const candidates = [...this.#authorities, ...sent.filter(({ ca }) => ca)].filter((one) =>
        isValidAt(one, Date.now()),
      );
      const chain = sent.slice(0, 1);
      for (const last of chain) {
        const issuer = candidates.find((one) => isIssuedBy(last, one));
        if (issuer !== undefined && !chain.includes(issuer)) chain.push(issuer);
      }
      if (!chain.some((one) => this.#authorities.some(({ raw }) => raw.equals(one.raw)))) return [];
      return chain
        .filter((one, at) => at === 0 || !isIssuedBy(one, one))
        .map((certificate) => ({
          certificate,
          serial: serialOf(certificate),
          issuer: comparableName(certificate.issuer),
        }));
    } catch {
      // TLS has not looked at the certificates that it did not need, so they may hold anything.
      return [];
    }
  }
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * TLS takes two names for the same in spite of their case, their spaces, and the order within a part. This
 * text is equal for all such names, so that no spelling which TLS accepts escapes a list.
 */
function comparableName(name: string = ""): string {
  const parts = name.toLowerCase().split(/\n| \+ /);
  return parts
    .map((part) => part.replace(/\\0[9a-d]|[\s\\]/g, ""))
    .sort()
    .join();
}
