import { type OptionSchema, SECRET_SCHEMA, type SecretFlags } from "@caucus/cli-base/internal";
import type { SecurityMode } from "@caucus/security";

/** The flags of `caucus node` for its secret and its certificates. */
export interface SecurityFlags extends SecretFlags {
  readonly invitationFile: string | undefined;
  readonly securityMode: SecurityMode;
  readonly insecure: boolean;
  readonly tlsCertFile: string | undefined;
  readonly tlsKeyFile: string | undefined;
  readonly clientCaFile: string | undefined;
  readonly clientCertAuth: boolean;
  readonly clientCrlFile: string | undefined;
  readonly clientAllowedNames: readonly string[];
  readonly peerCertFile: string | undefined;
  readonly peerKeyFile: string | undefined;
  readonly peerCaFile: string | undefined;
  readonly peerAllowedNames: readonly string[];
}

export const SECURITY_SCHEMA: OptionSchema<SecurityFlags> = {
  ...SECRET_SCHEMA,
  invitationFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "A file with the line that caucus invite prints. If --secret-file does not exist yet, the node fetches the secret and writes it there. Without --join, it joins the members that the invitation names.",
  },
  securityMode: {
    type: "choice",
    choices: ["required", "mixed"],
    default: "required",
    doc: "With a secret: required demands TLS, sealed gossip and credentials. mixed also accepts plain and anonymous traffic, so that a running cluster can be secured node by node.",
  },
  insecure: {
    type: "flag",
    doc: "Allows a node without a secret to use addresses beyond loopback, or a directory that was imported from a guarded store. Whoever reaches the node can then read and change everything.",
  },
  tlsCertFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "a certificate from the secret, for the node's addresses and --http-hosts",
    doc: "The certificate or chain that clients see, as PEM. Like all these files, it is read again when it changes.",
  },
  tlsKeyFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "The private key for --tls-cert-file.",
  },
  clientCaFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "CAs whose certificates identify clients. Such a certificate never counts as root or as a member.",
  },
  clientCertAuth: {
    type: "flag",
    doc: "Refuses clients without a certificate on the HTTP and etcd ports, whatever other credential they have. Needs --client-ca-file.",
  },
  clientCrlFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "Revocation lists for --client-ca-file, as PEM or DER. A list still counts after the date of its next update.",
  },
  clientAllowedNames: {
    type: "host-list",
    doc: "A certificate from --client-ca-file counts only if it is valid for one of these DNS names or IPv4 addresses.",
  },
  peerCertFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "a certificate from the secret",
    doc: "The certificate or chain with which this member proves itself to the others, both as server and as client. Either all members have one, or none.",
  },
  peerKeyFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "The private key for --peer-cert-file.",
  },
  peerCaFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "The CAs that issue the certificates of --peer-cert-file.",
  },
  peerAllowedNames: {
    type: "host-list",
    doc: "With --peer-cert-file: a member's certificate must have one of these DNS names.",
  },
};
