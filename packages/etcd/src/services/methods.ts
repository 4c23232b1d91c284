/** All calls of the etcd API: those that are served, and what Caucus has instead of the others. */
import { CaucusError } from "@caucus/base";
import { Call } from "@caucus/server";
import { type Method, unary } from "../calls/method.ts";
import { etcdError, Status } from "../calls/status.ts";
import { Auth } from "../generated/rpc_pb.ts";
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
    ...[clusterMethods, maintenanceMethods, authMethods, healthMethods].flatMap((of) => of(parts)),
    watchMethod(parts),
  ];
}

function authMethods({ member, server }: ServiceParts): Method[] {
  const { authenticate, authStatus } = Auth.method;
  const access = "public";
  return [
    // The password is a token of Caucus, which names its user. The client gets it back to send it along.
    unary(
      authenticate,
      { paths: ["auth/authenticate"], access },
      async ({ password }, { exchange }) => {
        if (server.anybody !== undefined) throw etcdError("authentication is not enabled");
        const describe = (): { action: string } => ({ action: "etcd Auth/Authenticate" });
        const { socket } = exchange;
        try {
          await server.authenticate(
            new Call({ socket, bearer: password, access: "credential", describe }),
          );
        } catch (thrown) {
          if (CaucusError.from(thrown).code !== "unauthenticated") throw thrown;
          throw etcdError("authentication failed, invalid user ID or password");
        }
        return { header: member.header(), token: password };
      },
    ),
    unary(authStatus, { paths: ["auth/status"], access }, async () => ({
      header: member.header(0),
      enabled: server.anybody === undefined,
    })),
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
    /\.Auth\/Auth(En|Dis)able$|^auth\/(en|dis)able$/,
    "authentication is on exactly if the cluster has a secret: see `caucus secret`",
  ],
  [
    /\.Auth\/(User|Role)\w+$|^auth\/(user|role)\/\w+$/,
    "manage users, roles and tokens with `caucus auth`, and give a token as the password",
  ],
  [
    /\.Maintenance\/Downgrade$|^maintenance\/downgrade$/,
    "to go back to an older version of Caucus, restore a backup that it has made",
  ],
];

/** Undefined if etcd has no such call either. */
export function unserved(path: string): Status | undefined {
  const [, instead] = INSTEAD.find(([pattern]) => pattern.test(path)) ?? [];
  return instead === undefined ? undefined : new Status("unimplemented", `caucus: ${instead}`);
}
