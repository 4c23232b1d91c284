/** All calls of the etcd API: those that are served, and what Caucus has instead of the others. */
import type { Method } from "../calls/method.ts";
import { Status } from "../calls/status.ts";
import { authMethods } from "./auth/auth.ts";
import { roleMethods } from "./auth/roles.ts";
import { userMethods } from "./auth/users.ts";
import { clusterMethods } from "./cluster.ts";
import { healthMethods } from "./health.ts";
import { kvMethods } from "./kv/kv.ts";
import { leaseMethods } from "./leases.ts";
import { electionMethods, lockMethods } from "./locks.ts";
import { maintenanceMethods } from "./maintenance.ts";
import type { ServiceParts } from "./service-parts.ts";
import { watchMethod } from "./watch/watches.ts";

export function allMethods(parts: ServiceParts): Method[] {
  return [
    ...[kvMethods, leaseMethods, lockMethods, electionMethods].flatMap((of) => of(parts)),
    ...[clusterMethods, maintenanceMethods, healthMethods].flatMap((of) => of(parts)),
    ...[authMethods, userMethods, roleMethods].flatMap((of) => of(parts)),
    watchMethod(parts),
  ];
}

/** Each pattern matches the paths of gRPC and of the gateway. */
const INSTEAD: readonly (readonly [RegExp, string])[] = [
  [
    /\.Cluster\/MemberAdd$|^cluster\/member\/add$/,
    "members join by themselves: start one with `caucus node --join`",
  ],
  [
    /\.Cluster\/MemberUpdate$|^cluster\/member\/update$/,
    "a member that restarts at a new address tells the others by itself",
  ],
  [
    /\.Maintenance\/Downgrade$|^maintenance\/downgrade$/,
    "to go back to the previous version of Caucus, start it on the same directories while the state level is one that it knows, which --hold-state-level ensures; otherwise restore a backup that it has made",
  ],
];

/** Undefined if etcd has no such call either. */
export function unserved(path: string): Status | undefined {
  const [, instead] = INSTEAD.find(([pattern]) => pattern.test(path)) ?? [];
  return instead === undefined ? undefined : new Status("unimplemented", `caucus: ${instead}`);
}
