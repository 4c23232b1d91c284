/** The flags of the etcd port, and the options that they become. */

import { CaucusError, defaultsOf } from "@caucus/base";
import { type AnySchema, declared, type FlagsOf, withRules } from "@caucus/cli-base/internal";
import type { EtcdOptions } from "@caucus/etcd";
import {
  AUTH_TOKEN_TTL_MS,
  ETCD_OPTIONS,
  ETCD_VERSION,
  ETCD_VERSION_PATTERN,
} from "@caucus/etcd/defaults";

export const ETCD_SCHEMA = {
  etcdAddr: {
    type: "address",
    defaultText: "none",
    appliesTo: "member",
    doc: "The address on which a member serves the etcd v3 API: gRPC and its JSON gateway. TLS, rights, the rate limit and the most connections are as for HTTP.",
  },
  ...withRules(
    { appliesTo: "member", requires: ["etcdAddr"] },
    {
      etcdPublicAddr: {
        type: "address",
        defaultText: "--etcd-addr, with the host of --public-addr if that is given",
        doc: "The address at which clients reach that API, as the list of members tells them.",
      },
      etcdVersion: {
        type: "text",
        placeholder: "3.N.N",
        default: ETCD_VERSION,
        doc: "The version of etcd that clients are told. They choose their features by it.",
      },
      etcdOpenMemberList: {
        type: "flag",
        default: false,
        doc: "With a secret, tells the members' client addresses to clients without a credential. etcdctl 3.4 needs that for --user with --cluster.",
      },
      etcdClientCertAuth: {
        type: "flag",
        default: false,
        requires: ["clientCaFile"],
        doc: "Like --client-cert-auth, but only for the etcd port: the HTTP port still takes passwords and tokens without a certificate.",
      },
      etcdCertificateRole: {
        type: "text",
        placeholder: "ROLE",
        defaultText: "none",
        requires: ["clientCaFile"],
        doc: "A role that every certificate from --client-ca-file has on the etcd port, from state level 11 on. With admin, they may do what an etcd without users allows.",
      },
      etcdAnonymousRole: {
        type: "text",
        placeholder: "ROLE",
        defaultText: "none",
        excludes: ["etcdClientCertAuth", "clientCertAuth"],
        hint: "where clients need a certificate, use --etcd-certificate-role",
        doc: "With a secret: the role of clients without a credential on the etcd port, from state level 11 on. They still need TLS.",
      },
      etcdAuthTokenTtlMs: declared(
        AUTH_TOKEN_TTL_MS,
        "How long the token lasts that a client of the etcd API gets for its password.",
      ),
      etcdRequestBytesMax: declared(
        ETCD_OPTIONS.requestBytesMax,
        "The largest request of the etcd API.",
      ),
      etcdTxnOperationsMax: declared(
        ETCD_OPTIONS.txnOperationsMax,
        "The most conditions, and the most operations in each branch, of a transaction of the etcd API.",
      ),
    },
  ),
} as const satisfies AnySchema;

export type EtcdFlags = FlagsOf<typeof ETCD_SCHEMA>;

/** A member is cut off when it has known no leader for this many election timeouts. */
const CUT_OFF_TIMEOUTS = 3;

export function cutOffMsOf({ electionTimeoutMs }: { readonly electionTimeoutMs: number }): number {
  return Math.max(defaultsOf(ETCD_OPTIONS).cutOffMs, CUT_OFF_TIMEOUTS * electionTimeoutMs);
}

/** Undefined without `--etcd-addr`. Throws CaucusError `invalid_argument`. */
export function etcdSettings(
  flags: EtcdFlags & { readonly electionTimeoutMs: number; readonly clientCertAuth: boolean },
): EtcdOptions | undefined {
  if (flags.etcdAddr === undefined) return undefined;
  if (!ETCD_VERSION_PATTERN.test(flags.etcdVersion)) {
    throw new CaucusError(
      "invalid_argument",
      `--etcd-version must be three numbers, such as ${ETCD_VERSION}, not ${JSON.stringify(flags.etcdVersion)}`,
    );
  }
  return {
    certificateRole: flags.etcdCertificateRole,
    anonymousRole: flags.etcdAnonymousRole,
    requiresCertificate: flags.etcdClientCertAuth || flags.clientCertAuth,
    version: flags.etcdVersion,
    isMemberListOpen: flags.etcdOpenMemberList,
    authTokenTtlMs: flags.etcdAuthTokenTtlMs,
    requestBytesMax: flags.etcdRequestBytesMax,
    txnOperationsMax: flags.etcdTxnOperationsMax,
    cutOffMs: cutOffMsOf(flags),
  };
}
