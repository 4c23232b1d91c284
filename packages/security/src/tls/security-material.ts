import type { IpNetwork } from "@caucus/base";
import type { CertifiedKey } from "../certificates/authority.ts";
import type { RevocationList } from "../certificates/revocation-list.ts";
import type { SecretRing } from "../secrets/secret-ring.ts";

/** `mixed` also accepts plain connections, so that a running cluster can be secured node by node. */
export type SecurityMode = "mixed" | "required";

/** What the operator gives a node. Each part can be replaced while the node runs. All are PEM. */
export interface SecurityMaterial {
  readonly ring: SecretRing;
  /** The certificate, or chain, that clients see. Default: one derived from the secret. */
  readonly server?: CertifiedKey;
  /** The CAs whose certificates identify clients. Default: none but the secret's. */
  readonly clientCa?: string;
  /** The certificates of those CAs that no longer count. */
  readonly revocationLists?: readonly RevocationList[];
  /** If there are any, a certificate of those CAs must be valid for one of these hosts. */
  readonly clientNames?: readonly string[];
  /** Whether a client needs a certificate, whatever other credential it has. */
  readonly requiresCertificate?: boolean;
  /** The networks within which connections need no TLS. Default none. */
  readonly plainNetworks?: readonly IpNetwork[];
  /** The oldest version that clients may use. Default `TLSv1.2`. */
  readonly minVersion?: "TLSv1.2" | "TLSv1.3";
  /** How members recognize each other. Default: by certificates derived from the secret. */
  readonly peer?: PeerCertificates;
}

export interface PeerCertificates extends CertifiedKey {
  readonly ca: string;
  /** A member's certificate must be valid for one of these host names. */
  readonly allowedNames: readonly string[];
}
