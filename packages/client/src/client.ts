import type { ServiceInstance } from "./answers/service-answers.ts";
import { type AuthCalls, authOf } from "./auth-calls.ts";
import { type BackupCalls, backupCallsOf } from "./backup-calls.ts";
import { checked } from "./call-options.ts";
import { CALL_RULES } from "./call-rules.ts";
import { type CallOptions, type ClientOptions, resolveClientConfig } from "./client-config.ts";
import { type ClusterCalls, clusterCallsOf } from "./cluster-calls.ts";
import { type HistoryCalls, historyOf } from "./keys/history.ts";
import { type Keys, keysOf } from "./keys/keys.ts";
import { openSession, type Session, type Sessions, sessionsOf } from "./keys/session.ts";
import { TEXT } from "./keys/value-format.ts";
import { plainWriter } from "./keys/writer.ts";
import { type Lease, type LeaseOptions, openLease } from "./leases/lease.ts";
import { type LeaseCalls, leasesOf } from "./leases/lease-calls.ts";
import { type LoadCalls, loadCallsOf } from "./load-calls.ts";
import { type Locks, locksOf } from "./locks/locks.ts";
import { CallQueue, countedSlots } from "./requests/call-queue.ts";
import { RequestLoop } from "./requests/request-loop.ts";
import {
  type Balancer,
  type BalancerOptions,
  type DiscoverOptions,
  discover,
  openBalancer,
} from "./services/balancer.ts";
import { type RegisterOptions, type Registration, register } from "./services/registration.ts";
import { type ServiceCalls, servicesOf } from "./services/service-calls.ts";

/**
 * A client of one cluster. Every method rejects with CaucusError; errors of writes have an `outcome`,
 * `not_applied` or `unknown`. The client itself needs no closing, but what it returns may.
 */
export interface Client extends Keys, Locks, HistoryCalls, ClusterCalls, BackupCalls, LoadCalls {
  /** A lease that is renewed until it is revoked. It keeps a process of Node.js alive. */
  lease(options: LeaseOptions): Promise<Lease>;
  /** The same keys, with writes that count exactly once. `signal` ends the session. */
  session(options?: CallOptions): Promise<Session>;
  /** An instance that stays registered until it is disposed. It keeps a process of Node.js alive. */
  register(service: string, options?: RegisterOptions): Promise<Registration>;
  /** The instances that should get traffic now. */
  discover(service: string, options?: DiscoverOptions): Promise<readonly ServiceInstance[]>;
  /** The same, kept up to date. */
  balancer(service: string, options?: BalancerOptions): Promise<Balancer>;
  readonly services: ServiceCalls;
  readonly auth: AuthCalls;
  readonly leases: LeaseCalls;
  readonly sessions: Sessions;
}

/** Throws CaucusError `invalid_argument` for bad options. Does not connect until the first call. */
export function createClient(options: ClientOptions): Client {
  const config = resolveClientConfig(options);
  const loop = new RequestLoop(config, new CallQueue(countedSlots(config.callsMax)));
  const lasting: Pick<Client, "lease" | "session"> = {
    lease: (wanted) => openLease(loop, wanted),
    session: (call) => openSession(loop, call),
  };
  const discovery: Pick<Client, "register" | "discover" | "balancer"> = {
    register: (service, wanted) => register(loop.unqueued, service, wanted),
    discover: async (service, wanted) => (await discover(loop, service, wanted)).instances,
    balancer: (service, wanted) => openBalancer(loop.unqueued, service, wanted),
  };
  return {
    ...keysOf(loop, plainWriter(loop), TEXT),
    ...checked(locksOf(loop), CALL_RULES.locks),
    ...checked(historyOf(loop), CALL_RULES.history),
    ...checked(clusterCallsOf(loop), CALL_RULES.cluster),
    ...checked(backupCallsOf(loop), CALL_RULES.backup),
    ...checked(loadCallsOf(loop), CALL_RULES.load),
    ...checked(lasting, CALL_RULES.lasting),
    ...checked(discovery, CALL_RULES.discovery),
    services: checked(servicesOf(loop), CALL_RULES.services, "services."),
    auth: checked(authOf(loop), CALL_RULES.auth, "auth."),
    leases: checked(leasesOf(loop), CALL_RULES.leases, "leases."),
    sessions: checked(sessionsOf(loop), CALL_RULES.sessions, "sessions."),
  };
}
