/** The flags of the etcd port, and the options that they become. */

import { CaucusError, defaultsOf } from "@caucus/base";
import {
  type AnySchema,
  declared,
  type FlagsOf,
  flagsOfTable,
  valuesOfTable,
  withRules,
} from "@caucus/cli-base";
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
    takesSeveral: true,
    defaultText: "none",
    appliesTo: "member",
    doc: "The addresses on which a member serves the etcd v3 API: gRPC and its JSON gateway. The first is advertised. TLS, permissions, the rate limit and the connection limit are the same as for HTTP.",
  },
  ...withRules(
    { appliesTo: "member", requires: ["etcdAddr"] },
    {
      etcdPublicAddr: {
        type: "address",
        defaultText: "the first of --etcd-addr, with the host of --public-addr if that is given",
        doc: "The address of the etcd API that the member list advertises to clients.",
      },
      etcdVersion: {
        type: "text",
        placeholder: "3.N.N",
        default: ETCD_VERSION,
        doc: "The etcd version that the member reports to clients, which choose their features by it.",
      },
      etcdOpenMemberList: {
        type: "flag",
        default: false,
        doc: "With a secret, serves the member list to unauthenticated etcd clients. etcdctl 3.4 needs that for --user with --cluster.",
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
        doc: "A role that every certificate from --client-ca-file has on the etcd port. With admin, such clients may do everything that an etcd without authentication allows.",
      },
      etcdAnonymousRole: {
        type: "text",
        placeholder: "ROLE",
        defaultText: "none",
        excludes: ["etcdClientCertAuth", "clientCertAuth"],
        hint: "where clients need a certificate, use --etcd-certificate-role",
        doc: "With a secret: the role of unauthenticated etcd clients. They still need TLS.",
      },
      etcdAuthTokenTtlMs: declared(
        AUTH_TOKEN_TTL_MS,
        "The lifetime of the token that an etcd client gets for its password.",
      ),
      ...flagsOfTable(ETCD_OPTIONS, "etcd"),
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
    ...valuesOfTable(ETCD_OPTIONS, flags, "etcd"),
    certificateRole: flags.etcdCertificateRole,
    anonymousRole: flags.etcdAnonymousRole,
    requiresCertificate: flags.etcdClientCertAuth || flags.clientCertAuth,
    version: flags.etcdVersion,
    isMemberListOpen: flags.etcdOpenMemberList,
    authTokenTtlMs: flags.etcdAuthTokenTtlMs,
    cutOffMs: cutOffMsOf(flags),
  };
}
