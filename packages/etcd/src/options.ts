import { OptionProblems, type Partially, pickDeclared } from "@caucus/base";
import { roleNameProblem } from "@caucus/kv";
import {
  AUTH_TOKEN_TTL_MS,
  ETCD_OPTIONS,
  ETCD_VERSION,
  ETCD_VERSION_PATTERN,
  type EtcdLimits,
} from "./defaults.ts";

export interface EtcdOptions extends Partially<EtcdLimits> {
  /** The version of etcd that clients are told; they choose their features by it. Default 3.6.11. */
  readonly version?: string | undefined;
  /** Whether a follower forwards writes. Default true. */
  readonly forwardWrites?: boolean | undefined;
  /** With a secret: whether strangers may list the members' client addresses. Default false. */
  readonly isMemberListOpen?: boolean | undefined;
  /** With a secret: whether a connection needs a client certificate. Default false. */
  readonly requiresCertificate?: boolean | undefined;
  /** A role that every certificate of the CAs for clients has on this port. Default: none. */
  readonly certificateRole?: string | undefined;
  /** With a secret: the role of clients without a credential. Default: they are refused. */
  readonly anonymousRole?: string | undefined;
  /** How long the token lasts that a user gets for its password. Default 300,000. */
  readonly authTokenTtlMs?: number | undefined;
  /** Limits the calls of each client. Default: no limit. */
  readonly rateLimit?: { readonly max: number; readonly windowMs: number } | undefined;
}

export type EtcdConfig = EtcdLimits &
  Pick<EtcdOptions, "certificateRole" | "rateLimit" | "requiresCertificate"> & {
    readonly anonymousRole?: string | undefined;
    readonly version: string;
    readonly forwardWrites: boolean;
    readonly isMemberListOpen: boolean;
    readonly authTokenTtlMs: number;
  };

/** @throws CaucusError `invalid_argument` */
export function resolveEtcdConfig(options: EtcdOptions): EtcdConfig {
  const {
    anonymousRole,
    certificateRole,
    forwardWrites = true,
    isMemberListOpen = false,
    rateLimit,
    requiresCertificate,
    version = ETCD_VERSION,
  } = options;
  const problems = new OptionProblems();
  if (!ETCD_VERSION_PATTERN.test(version))
    problems.add("version", version, `three numbers, such as ${ETCD_VERSION}`);
  for (const [option, role] of Object.entries({ anonymousRole, certificateRole }))
    if (role !== undefined && roleNameProblem("", role) !== undefined)
      problems.add(option, role, "the name of a role");
  const declared = { ...ETCD_OPTIONS, authTokenTtlMs: AUTH_TOKEN_TTL_MS };
  const limits = problems.numbers<Pick<EtcdConfig, keyof typeof declared>>(
    declared,
    pickDeclared(declared, options),
  );
  problems.refuse();
  const access = { anonymousRole, certificateRole, requiresCertificate };
  return { ...limits, ...access, forwardWrites, isMemberListOpen, rateLimit, version };
}

/** The version of the cluster and of its storage, which etcd gives without the patch level. */
export function clusterVersion({ version }: EtcdConfig): string {
  return version.replace(/\d+$/, "0");
}
