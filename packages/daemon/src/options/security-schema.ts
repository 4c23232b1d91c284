/** The flags for secrets, TLS and certificates. */

import { type AnySchema, type FlagsOf, SECRET_SCHEMA } from "@caucus/cli-base";

export const SECURITY_SCHEMA = {
  ...SECRET_SCHEMA,
  invitationFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    appliesTo: "member",
    requires: ["secretFile"],
    hint: "that is where the node keeps the secret",
    doc: "A file with the line that caucus invite prints. If --secret-file does not exist yet, the node fetches the secret and writes it there. Without --join, it joins the members that the invitation names.",
  },
  securityMode: {
    type: "choice",
    choices: ["required", "mixed"],
    default: "required",
    doc: "With a secret: required enforces TLS, encrypted gossip and credentials. mixed also accepts plain and anonymous traffic, so that a running cluster can be secured node by node.",
  },
  insecure: {
    type: "flag",
    doc: "Allows a node without a secret to use addresses beyond loopback, or a directory that was imported from a store with access control. Whoever reaches the node can then read and change everything.",
  },
  plainHttpNetworks: {
    type: "text-list",
    placeholder: "NETWORK,…",
    appliesTo: "agent",
    excludes: ["clientCertAuth"],
    hint: "a client without TLS can't show a certificate",
    doc: "With a secret: networks such as 172.17.0.0/16 from which the agent takes plain HTTP, for containers on a bridge. Both ends of a connection must lie in the same one. Its clients still need a token, which they send in the clear.",
  },
  tlsMinVersion: {
    type: "choice",
    choices: ["1.2", "1.3"],
    default: "1.2",
    doc: "With a secret: the oldest version of TLS that any port of this node accepts.",
  },
  tlsCertFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "a certificate from the secret, for the node's addresses and --http-hosts",
    requires: ["tlsKeyFile"],
    doc: "The certificate or chain that clients see, as PEM. Like all certificate files, it is read again when it changes.",
  },
  tlsKeyFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    requires: ["tlsCertFile"],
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
    requires: ["clientCaFile"],
    doc: "Enforces mTLS: refuses clients without a certificate on the HTTP and etcd ports, whatever other credential they have.",
  },
  clientCrlFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    requires: ["clientCaFile"],
    doc: "Revocation lists for --client-ca-file, as PEM or DER. A list still applies after its next-update date.",
  },
  clientAllowedNames: {
    type: "host-list",
    requires: ["clientCaFile"],
    doc: "A certificate from --client-ca-file is accepted only if it is valid for one of these DNS names or IPv4 addresses.",
  },
  peerCertFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "a certificate from the secret",
    requires: ["peerKeyFile", "peerCaFile", "peerAllowedNames"],
    doc: "The certificate or chain with which this member authenticates to the others by mTLS, both as server and as client. Either all members have one, or none.",
  },
  peerKeyFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    requires: ["peerCertFile"],
    doc: "The private key for --peer-cert-file.",
  },
  peerCaFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    requires: ["peerCertFile"],
    doc: "The CAs that issue the certificates of --peer-cert-file.",
  },
  peerAllowedNames: {
    type: "host-list",
    requires: ["peerCertFile"],
    doc: "A member's certificate must have one of these DNS names.",
  },
} as const satisfies AnySchema;

export type SecurityFlags = FlagsOf<typeof SECURITY_SCHEMA>;
