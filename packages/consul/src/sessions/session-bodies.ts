/** A session as clients give it, and as they are shown it. */
import { randomUUID } from "node:crypto";
import { type ConsulSession, LEASE_TTL_MAX_MS, NODE_ALIVE_CHECK } from "@caucus/kv";
import type { ListedConsulSession } from "@caucus/node";
import { foldCase } from "@caucus/registry";
import { invalid, quote } from "@caucus/server/http";
import { spelledNode } from "../calls/acl-checks.ts";
import { durationMs, durationNs } from "../calls/duration.ts";
import { KnownRefusal, refuseScopes } from "../calls/refusals.ts";
import type { ConsulConfig } from "../calls/routes.ts";
import { Fields } from "../writes/fields.ts";

const TTL_MS_MIN = 10_000;
const TTL_MS_MAX: number = 24 * 3_600_000;
/** Consul takes a smaller number for seconds, and others for nanoseconds. */
const LOCK_DELAY_NS_MIN = 1_000;

/** `ownNode` is asked only if the body names no node. As in Consul, unknown fields are passed over. */
export function sessionIn(body: unknown, ownNode: () => string): ConsulSession {
  const fields = new Fields("the body", body ?? {});
  refuseScopes([fields.text("Namespace"), fields.text("Partition")]);
  const behavior = fields.text("Behavior") || "release";
  if (behavior !== "release" && behavior !== "delete")
    throw invalid(`Behavior must be release or delete, not ${quote(behavior)}`);
  return {
    id: randomUUID(),
    name: fields.text("Name"),
    node: foldCase(fields.text("Node") || ownNode()),
    nodeChecks: nodeChecksIn(fields),
    serviceChecks: fields.objects("ServiceChecks").map((check) => check.text("ID")),
    behavior,
    lockDelayNs: lockDelayNsIn(fields),
    ttl: fields.text("TTL"),
  };
}

/** H154: Consul ends a session after twice its TTL, and clients such as Patroni count on that. */
export function leaseTtlMsOf({ ttl }: ConsulSession): number {
  const ttlMs = durationMs("TTL", ttl);
  if (ttlMs === 0) return LEASE_TTL_MAX_MS;
  if (ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX) return 2 * ttlMs;
  throw new KnownRefusal(500, `Invalid Session TTL ${quote(ttl)}: it must be from 10s to 24h`);
}

/** `Checks` is the older name. Each has the node's own check by default, which an empty other removes. */
function nodeChecksIn(fields: Fields): string[] {
  const given = (name: string): string[] =>
    fields.has(name) ? fields.texts(name) : [NODE_ALIVE_CHECK];
  const [newer, older] = [given("NodeChecks"), given("Checks")];
  const isDefault = (ids: string[]): boolean => ids.length === 1 && ids[0] === NODE_ALIVE_CHECK;
  if (isDefault(older)) return newer;
  return older.length === 0 && isDefault(newer) ? [] : [...new Set([...newer, ...older])];
}

function lockDelayNsIn(fields: Fields): bigint {
  const given = fields.take("LockDelay") ?? "15s";
  const isSeconds = typeof given === "number" && given < LOCK_DELAY_NS_MIN;
  const ns = durationNs("LockDelay", given);
  if (ns < 2 ** 63) return BigInt(isSeconds ? ns * 1e9 : ns);
  throw invalid(`LockDelay must be less than 2^63 ns, not ${quote(given)}`);
}

export function sessionBody({ index, session }: ListedConsulSession, config: ConsulConfig): object {
  const serviceChecks = session.serviceChecks.map((ID) => ({ ID, Namespace: "" }));
  return {
    ID: session.id,
    Name: session.name,
    Node: config.registry ? spelledNode(config, session.node) : session.node,
    LockDelay: Number(session.lockDelayNs),
    Behavior: session.behavior,
    TTL: session.ttl,
    NodeChecks: session.nodeChecks,
    ServiceChecks: serviceChecks.length === 0 ? null : serviceChecks,
    CreateIndex: index,
    ModifyIndex: index,
  };
}
