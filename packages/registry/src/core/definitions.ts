/** The defaults of registrations and checks, which all surfaces share. */

import { encodeUtf8 } from "@caucus/base";
import { type Check, REGISTRY_LIMITS, type Registration, TIME_MS_MAX } from "@caucus/kv";
import { checkTypeOf } from "./script-checks.ts";

/** Fields that are undefined get their defaults. */
type Given<Whole, Needed extends keyof Whole> = Pick<Whole, Needed> & {
  readonly [Name in keyof Whole]?: Whole[Name] | undefined;
};

const TIMEOUTS_MS = { ttl: 0, manual: 0, http: 10_000, tcp: 10_000, grpc: 10_000, script: 30_000 };
/** A service that names seconds has long been able to rely on Consul's minute. */
const REMOVE_AFTER_MS_MIN = 60_000;

export function newRegistration(given: Given<Registration, "service">): Registration {
  const { address = "", checks = [], meta = [], port = 0, service, tags = [] } = given;
  const { allowsTagOverride = false, isDeclared = false, taggedAddresses = [] } = given;
  const { passingWeight = 1, warningWeight = 1 } = given;
  return {
    id: given.id || service,
    service,
    address,
    port,
    tags,
    meta,
    taggedAddresses,
    passingWeight,
    warningWeight,
    allowsTagOverride,
    isDeclared,
    checks,
  };
}

export function newCheck(given: Given<Check, "id" | "type">): Check {
  const { id, type, name = id, notes = "", target = "", intervalMs = 0 } = given;
  const { body = "", headers = [], serverName = "", status = "critical" } = given;
  const { skipsVerification = false, usesTls = false, removeAfterMs = 0 } = given;
  const { failuresToFail = 0, failuresToWarn = 0, successesToPass = 0 } = given;
  const check: Check = {
    id,
    name,
    notes,
    type,
    target,
    intervalMs,
    timeoutMs: given.timeoutMs || TIMEOUTS_MS[checkTypeOf({ type, target })],
    method: given.method || (type === "http" ? "GET" : ""),
    headers,
    body,
    usesTls,
    skipsVerification,
    serverName,
    successesToPass,
    failuresToWarn,
    failuresToFail,
    removeAfterMs: removeAfterMs > 0 ? Math.max(removeAfterMs, REMOVE_AFTER_MS_MIN) : removeAfterMs,
    status,
    output: clipOutput(given.output ?? ""),
  };
  return type === "http" && given.followsRedirects ? { ...check, followsRedirects: true } : check;
}

/** The beginning of a text, as far as a check's output may have it. */
export function clipOutput(text: string): string {
  const { outputBytes } = REGISTRY_LIMITS;
  const whole = text.slice(0, outputBytes).replace(/\p{Cs}/gu, "\ufffd");
  if (3 * whole.length <= outputBytes) return whole;
  let bytes = 0;
  return [...whole]
    .filter((character) => {
      bytes += encodeUtf8(character).length;
      return bytes <= outputBytes;
    })
    .join("");
}

/** A node's name in gossip if that is a DNS label. Otherwise one that follows from its gossip address. */
export function nodeNameOf(gossipName: string, gossipAddress: string): string {
  if (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i.test(gossipName)) return gossipName.toLowerCase();
  return `agent-${gossipAddress
    .toLowerCase()
    .replace(/^\[|%.*\]|\]/g, "")
    .replace(/[^a-z0-9]/g, "-")}`;
}

/** Marks a check of a node as one that its settings name. Only an instance is ever removed, so the field is free. */
const DECLARED_MS: number = TIME_MS_MAX - 1;

export function asDeclared(check: Check): Check {
  return { ...check, removeAfterMs: DECLARED_MS };
}

export function isDeclaredCheck({ removeAfterMs }: Check): boolean {
  return removeAfterMs === DECLARED_MS;
}
