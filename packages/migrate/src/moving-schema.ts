import { type AnySchema, FIRST_NODE_SCHEMA, type FlagsOf, HELD_LEVELS } from "@caucus/cli-base";

const FILE = { type: "path", placeholder: "FILE" } as const;

export const TARGET_SCHEMA = {
  dataDir: {
    type: "path",
    placeholder: "DIR",
    doc: "With --from-etcd, --from-consul or an etcd snapshot: the data directory of the first node, which must be empty or not exist.",
  },
  ...FIRST_NODE_SCHEMA,
  holdStateLevel: {
    type: "integer",
    ...HELD_LEVELS,
    defaultText: "the newest",
    doc: "The state level of the new cluster. Its members need the same option to stay at that level.",
  },
} as const satisfies AnySchema;

export type TargetFlags = FlagsOf<typeof TARGET_SCHEMA>;

export const FROM_CONSUL_SCHEMA = {
  fromConsul: {
    type: "text",
    placeholder: "URL",
    settableBy: "flag",
    doc: "Instead of FILE: one server or agent of a running Consul, whose keys and external services are all copied. With a CA or a certificate, host:port means https.",
  },
  consulTokenFile: {
    ...FILE,
    defaultText: "CONSUL_HTTP_TOKEN_FILE, or else CONSUL_HTTP_TOKEN",
    doc: "A file with a Consul management token.",
  },
  consulCaFile: { ...FILE, defaultText: "the CAs of Node.js", doc: "The CA of Consul, as PEM." },
  consulCertFile: { ...FILE, doc: "A client certificate for Consul, as PEM." },
  consulKeyFile: { ...FILE, doc: "The private key of --consul-cert-file." },
} as const satisfies AnySchema;

export type FromConsulFlags = FlagsOf<typeof FROM_CONSUL_SCHEMA>;

export const FROM_ETCD_SCHEMA = {
  fromEtcd: {
    type: "text",
    placeholder: "URL",
    settableBy: "flag",
    doc: "Instead of FILE: one member of a running etcd, whose keys and leases are all copied. With a CA or a certificate, host:port means https.",
  },
  follow: {
    type: "flag",
    settableBy: "flag",
    excludes: ["dryRun"],
    doc: 'Copies while the etcd clients keep working, and follows their changes. Once the writers have stopped, type "finish" or send SIGUSR2.',
  },
  etcdCaFile: { ...FILE, defaultText: "the CAs of Node.js", doc: "The CA of etcd, as PEM." },
  etcdCertFile: { ...FILE, doc: "A client certificate for etcd, as PEM." },
  etcdKeyFile: { ...FILE, doc: "The private key of --etcd-cert-file." },
  etcdUser: { type: "text", placeholder: "NAME", doc: "An etcd user that may read all keys." },
  etcdPasswordFile: { ...FILE, doc: "A file with the password of --etcd-user." },
  etcdPassword: {
    type: "text",
    settableBy: "environment",
    doc: "The password itself, instead of --etcd-password-file.",
  },
} as const satisfies AnySchema;

export type FromEtcdFlags = FlagsOf<typeof FROM_ETCD_SCHEMA>;
