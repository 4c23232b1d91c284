/** Each function returns what is wrong with its argument, or undefined if nothing is. */

import { isHost, parseAddress, parseIp } from "@caucus/base";
import type { CheckReport, Subject } from "../../model/registry-command.ts";
import {
  type Check,
  REGISTRY_LIMITS as LIMITS,
  type NodeDefinition,
  type Pairs,
  type Registration,
} from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import {
  CHECKS,
  LIST_ITEMS_MAX,
  NODE_DEFINITION,
  REGISTRATION,
} from "../../wire/registry-codec.ts";
import { firstOf, numberProblem, utf8Bytes } from "../validate-fields.ts";
import { bytesOf } from "./registry-records.ts";

type Problem = string | undefined;

export const INTERVAL_MS_MIN = 100;
/** A timer can't wait for much longer. */
export const TIME_MS_MAX: number = 14 * 24 * 3_600_000;
/** More than any duration of Go. */
const TTL_MS_MAX: number = 300 * 365 * 24 * 3_600_000;
const REMOVE_AFTER_MS_MIN = 60_000;
const RESULTS_MAX: number = 2 ** 31 - 1;
const LABEL = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const NODE_NAME = new RegExp(`^${LABEL}(?:\\.${LABEL})*$`);
const HTTP_TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

/** A host often has a check for each disk and daemon, so a node may have more than an instance. */
export function nodeChecksMax(level: number = STATE_LEVEL.guards): number {
  return level < STATE_LEVEL.guards ? LIMITS.checks : 64;
}

export function registryCapacity(level: number): Readonly<Record<"nodes" | "instances", number>> {
  return level < STATE_LEVEL.fleets ? { nodes: 5_000, instances: 50_000 } : LIMITS;
}

/** Adds to a refusal that a later level allows more. Apply can't, because its results are the same in all builds. */
export function withHigherLimit(refusal: string): string {
  const { instances, nodes } = registryCapacity(STATE_LEVEL.registry);
  const later = `more from state level ${STATE_LEVEL.fleets} on (see caucus cluster upgrade status)`;
  if ([`${nodes} nodes`, `${instances} instances`].some((full) => refusal.startsWith(full)))
    return `${refusal}; the registry holds ${later}`;
  if (refusal.startsWith(`an instance must take at most ${LIMITS.definitionBytes} bytes`))
    return `${refusal}; it may take ${LIMITS.instanceBytes} from state level ${STATE_LEVEL.textAddresses} on (see caucus cluster upgrade status)`;
  return refusal.startsWith(`there must be at most ${LIMITS.checks} checks`)
    ? `${refusal}; a node, unlike an instance, may have ${later}`
    : refusal;
}

export function nodeNameProblem(name: string): Problem {
  if (name.length <= 128 && NODE_NAME.test(name.replaceAll(" ", "-"))) return undefined;
  return `the name of a node must be up to 128 characters of DNS labels: lower-case letters, digits, underscores, and inner hyphens and spaces, not ${quoted(name)}`;
}

export function subjectProblem({ id, node, service }: Subject): Problem {
  if (id === "" && service === "") return nodeNameProblem(node);
  return nodeNameProblem(node) ?? nameProblem("id", id) ?? nameProblem("service", service);
}

export function nodeProblem(node: NodeDefinition): Problem {
  return firstOf([
    nodeNameProblem(node.name),
    node.session === "" ? addressProblem(node.address) : hostProblem("address", node.address),
    metaProblem(node.meta),
    sizeProblem("a node", bytesOf(NODE_DEFINITION, node).length),
  ]);
}

export function registrationProblem(registration: Registration): Problem {
  const { address, checks, taggedAddresses, tags } = registration;
  return (
    firstOf([
      nameProblem("the name of the service", registration.service),
      nameProblem("id", registration.id),
      address === "" ? undefined : addressProblem(address),
      rangeProblem("port", registration.port, 0, 65_535),
      rangeProblem("the weight when passing", registration.passingWeight, 1, 65_535),
      rangeProblem("the weight when warning", registration.warningWeight, 0, 65_535),
      rangeProblem("the number of tags", tags.length, 0, LIST_ITEMS_MAX),
      rangeProblem("the number of tagged addresses", taggedAddresses.length, 0, LIST_ITEMS_MAX),
      firstOf(tags.map((tag) => textProblem("a tag", tag, LIMITS.definitionBytes))),
      metaProblem(registration.meta),
      ...taggedAddresses.map(
        (each) =>
          nameProblem("the tag of an address", each.tag) ??
          textProblem("a tagged address", each.address, LIMITS.addressBytes, 1) ??
          rangeProblem("the port of a tagged address", each.port, 0, 65_535),
      ),
      checksProblem(checks),
    ]) ?? instanceSizeProblem(registration, STATE_LEVEL.textAddresses)
  );
}

/** What else is new in a registration shows in the format of its command. Only its size also depends on the state. */
export function instanceSizeProblem(registration: Registration, level: number): Problem {
  const bytes = bytesOf(REGISTRATION, registration).length - outputOf(registration.checks);
  const isOld = level < STATE_LEVEL.textAddresses;
  return sizeProblem("an instance", bytes, isOld ? LIMITS.definitionBytes : LIMITS.instanceBytes);
}

export function checksProblem(checks: readonly Check[], countMax: number = LIMITS.checks): Problem {
  if (checks.length > countMax) {
    return `there must be at most ${countMax} checks, not ${checks.length}`;
  }
  const twice = checks.find(({ id }, at) => checks.findIndex((other) => other.id === id) < at);
  if (twice !== undefined) return `two checks have the id ${quoted(twice.id)}`;
  for (const check of checks) {
    const problem = checkProblem(check);
    if (problem !== undefined) return `check ${quoted(check.id)}: ${problem}`;
  }
  return sizeProblem("the checks", bytesOf(CHECKS, checks).length - outputOf(checks));
}

function checkProblem(check: Check): Problem {
  const { removeAfterMs, type } = check;
  const isProbe = type !== "ttl" && type !== "manual";
  const interval = isProbe ? "the interval in ms" : "the time to live in ms";
  return firstOf([
    textProblem("its id", check.id, 2 * LIMITS.nameBytes, 1),
    textProblem("its name", check.name, 2 * LIMITS.nameBytes),
    textProblem("its notes", check.notes, LIMITS.definitionBytes),
    textProblem("its output", check.output, LIMITS.outputBytes),
    textProblem("its body", check.body, LIMITS.definitionBytes),
    rangeProblem(
      interval,
      check.intervalMs,
      type === "manual" ? 0 : INTERVAL_MS_MIN,
      type === "ttl" ? TTL_MS_MAX : TIME_MS_MAX,
    ),
    rangeProblem("the timeout in ms", check.timeoutMs, isProbe ? 1 : 0, TIME_MS_MAX),
    ...[check.successesToPass, check.failuresToWarn, check.failuresToFail].map((count) =>
      rangeProblem("a number of results in a row", count, 0, RESULTS_MAX),
    ),
    removeAfterMs === 0
      ? undefined
      : rangeProblem(
          "the time until removal in ms",
          removeAfterMs,
          REMOVE_AFTER_MS_MIN,
          TTL_MS_MAX,
        ),
    check.serverName === "" ? undefined : hostProblem("the server name", check.serverName),
    isProbe ? targetProblem(check) : undefined,
    type === "http" ? requestProblem(check) : undefined,
  ]);
}

function targetProblem({ target, type }: Check): Problem {
  if (type === "http") {
    if (/^https?:\/\/[^\s/?#]\S*$/i.test(target)) return textProblem("the URL", target, 8_192);
    return `the URL must begin with http:// or https://, and have no spaces, not ${quoted(target)}`;
  }
  const address = type === "grpc" ? target.replace(/\/[\w.-]*$/, "") : target;
  // Which other characters are letters depends on the version of Node.js.
  if (/^[!-~]+$/.test(address) && parseAddress(address) !== undefined) return undefined;
  return `the target must be host:port${type === "grpc" ? " or host:port/service" : ""}, not ${quoted(target)}`;
}

function requestProblem({ headers, method }: Check): Problem {
  if (!HTTP_TOKEN.test(method)) return `the method must be a word, not ${quoted(method)}`;
  const bad = headers.find(([name, value]) => !HTTP_TOKEN.test(name) || /[^\t -~]/.test(value));
  return bad && `the header ${quoted(bad[0])} must have a plain name, and a value in ASCII`;
}

export function reportsProblem(reports: readonly CheckReport[], level: number): Problem {
  return (
    rangeProblem("the number of reports", reports.length, 1, LIMITS.reports) ??
    firstOf(
      reports.flatMap(({ id, ifIndex, removal, results }) => [
        id === "" ? undefined : nameProblem("id", id),
        numberProblem("ifIndex", ifIndex, 1),
        reasonProblem(removal),
        rangeProblem("the number of results", results.length, 0, nodeChecksMax(level)),
        ...results.map(({ output }) => textProblem("output", output, LIMITS.outputBytes)),
      ]),
    )
  );
}

export function reasonProblem(reason: string | undefined): Problem {
  return reason === undefined ? undefined : textProblem("reason", reason, LIMITS.outputBytes);
}

export function nameProblem(field: string, name: string): Problem {
  if (/\p{Cc}/u.test(name)) return `${field} must have no control characters`;
  if (name === "." || name === "..") return `${field} must not be "${name}", which no URL can name`;
  return textProblem(field, name, LIMITS.nameBytes, 1);
}

function textProblem(field: string, text: string, bytesMax: number, bytesMin = 0): Problem {
  if (/\p{Cs}/u.test(text)) return `${field} must be Unicode text, but has a lone surrogate`;
  const bytes = utf8Bytes(text);
  if (bytes >= bytesMin && bytes <= bytesMax) return undefined;
  return `${field} must have ${bytesMin} to ${bytesMax} bytes, not ${bytes}`;
}

/** Like Consul, it takes any text but the address on which a program listens to all interfaces. */
function addressProblem(address: string): Problem {
  if (parseIp(address.replace(/^\[(.*)\]$/, "$1"))?.every((octet) => octet === 0))
    return `address must be one that others can reach, not ${quoted(address)}`;
  return textProblem("address", address, LIMITS.addressBytes, 1);
}

function hostProblem(field: string, host: string): Problem {
  if (isHost(host)) return undefined;
  return `${field} must be a host name or an IP address that others can reach, without a port, not ${quoted(host)}`;
}

function metaProblem(meta: Pairs): Problem {
  return (
    rangeProblem("the number of keys in meta", meta.length, 0, LIMITS.metaPairs) ??
    firstOf(
      meta.map(([key, value]) =>
        key.length <= LIMITS.metaKeyBytes && /^[\w-]+$/.test(key)
          ? textProblem(`the value of ${quoted(key)} in meta`, value, LIMITS.metaValueBytes)
          : `a key in meta must be 1 to ${LIMITS.metaKeyBytes} letters, digits, _ and -, not ${quoted(key)}`,
      ),
    )
  );
}

function rangeProblem(field: string, value: number, min: number, max: number): Problem {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return undefined;
  return `${field} must be an integer from ${min} to ${max}, not ${value}`;
}

function sizeProblem(
  what: string,
  bytes: number,
  bytesMax: number = LIMITS.definitionBytes,
): Problem {
  if (bytes <= bytesMax) return undefined;
  return `${what} must take at most ${bytesMax} bytes, not ${bytes}`;
}

/** What the outputs add to the encoded checks. From 128 bytes on, a length takes a second byte. */
function outputOf(checks: readonly Check[]): number {
  const sizes = checks.map(({ output }) => utf8Bytes(output));
  return sizes.reduce((sum, bytes) => sum + bytes + (bytes < 128 ? 0 : 1), 0);
}

export function quoted(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}...` : text);
}
