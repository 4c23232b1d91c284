import type { OptionSchema } from "../../framework/command/option-schema.ts";
import { FIRST_NODE_SCHEMA, type FirstNodeFlags } from "../backup/first-node-schema.ts";

/** The flags of `caucus import --from-etcd`. */
export interface FromEtcdFlags extends FirstNodeFlags {
  readonly fromEtcd: string | undefined;
  readonly dataDir: string | undefined;
  readonly etcdCaFile: string | undefined;
  readonly etcdCertFile: string | undefined;
  readonly etcdKeyFile: string | undefined;
  readonly etcdUser: string | undefined;
  readonly etcdPasswordFile: string | undefined;
  readonly etcdPassword: string | undefined;
}

const FILE = { type: "path", placeholder: "FILE" } as const;

export const FROM_ETCD_SCHEMA: OptionSchema<FromEtcdFlags> = {
  fromEtcd: {
    type: "text",
    placeholder: "URL",
    settableBy: "flag",
    doc: "Instead of FILE: one member of a running etcd, whose keys and leases are all copied. With a CA or a certificate, host:port means https. The options below belong to this one.",
  },
  dataDir: {
    type: "path",
    placeholder: "DIR",
    doc: "The data directory of the first node, which must be empty or not exist.",
  },
  ...FIRST_NODE_SCHEMA,
  etcdCaFile: { ...FILE, defaultText: "the CAs of Node.js", doc: "The CA of etcd, as PEM." },
  etcdCertFile: { ...FILE, doc: "A client certificate for etcd, as PEM." },
  etcdKeyFile: { ...FILE, doc: "The private key of --etcd-cert-file." },
  etcdUser: { type: "text", placeholder: "NAME", doc: "A user of etcd that may read all keys." },
  etcdPasswordFile: { ...FILE, doc: "A file with the password of --etcd-user." },
  etcdPassword: {
    type: "text",
    settableBy: "environment",
    doc: "Instead of --etcd-password-file.",
  },
};
