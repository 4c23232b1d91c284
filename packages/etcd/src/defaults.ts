/** The default and range of each option, for programs that read options but run no server. */
import type { NumberDeclaration, NumberOptions } from "@caucus/base";
import { CUT_OFF_MS } from "@caucus/server/defaults";

export interface EtcdLimits {
  /** Largest request, as in etcd. Default 1.5 MiB. */
  readonly requestBytesMax: number;
  /** Most conditions, and most operations in each branch, of a transaction. Default 128. */
  readonly txnOperationsMax: number;
  /** At the limit, a new connection replaces an idle one. Default 4,096. */
  readonly connectionsMax: number;
  /** A member that has known no leader for this long sends its clients to others. Default 2,000. */
  readonly cutOffMs: number;
  /** A request must arrive, and a ping be answered, within this time. Default 30,000. */
  readonly patienceMs: number;
  /** How long `close` waits for calls in progress before it cuts them. Default 3,000. */
  readonly closeGraceMs: number;
}

const MIB = 1_024 * 1_024;

export const ETCD_OPTIONS: NumberOptions<EtcdLimits, "requestBytesMax" | "txnOperationsMax"> = {
  requestBytesMax: {
    default: 1.5 * MIB,
    min: 1_024,
    max: 4 * MIB,
    unit: "bytes",
    doc: "The maximum size of an etcd request.",
  },
  txnOperationsMax: {
    default: 128,
    max: 1_024,
    unit: "operations",
    doc: "The maximum number of conditions in an etcd transaction, and of operations in each of its branches.",
  },
  connectionsMax: { default: 4_096, max: 1_000_000, unit: "connections" },
  cutOffMs: { default: CUT_OFF_MS, max: 86_400_000, unit: "ms" },
  patienceMs: { default: 30_000, max: 600_000, unit: "ms" },
  closeGraceMs: { default: 3_000, max: 600_000, unit: "ms" },
};

/** How long the token lasts that a user gets for its password. The default is etcd's. */
export const AUTH_TOKEN_TTL_MS: NumberDeclaration = {
  default: 300_000,
  min: 1_000,
  max: 43_200_000,
  unit: "ms",
};

export const ETCD_VERSION = "3.6.11";
/** Patroni reads each part as a number. */
export const ETCD_VERSION_PATTERN: RegExp = /^3\.\d{1,3}\.\d{1,3}$/;
