/** Bugs planted in Consul's sessions. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");

export const SESSION_MUTANTS: readonly Mutant[] = [
  mutant(
    "consul: held key acquired by another",
    kv("core/consul/execute-consul-txn", 'holder !== "" && holder !== session', "false"),
  ),
  mutant(
    "consul: lock delay halved",
    kv("core/consul/lock-delays", "nowMs + delayMs", "nowMs + Math.ceil(delayMs / 2)"),
  ),
  mutant(
    "consul: lock delay swept before it has passed",
    kv("core/consul/lock-delays", "LOCK_DELAY_RECORD.decode(value) <= nowMs", "true"),
  ),
  mutant(
    "consul: session begins with half of its time",
    kv(
      "core/consul/consul-commands",
      "remainingMs: ttlMs,",
      "remainingMs: ttlMs / 2, ttlMs: ttlMs / 2,",
    ),
  ),
  mutant(
    "consul: session ends with a check that it does not name",
    kv("core/registry/registry-changes", "{ node, check: id }", "{ node, check: undefined }"),
  ),
  mutant(
    "consul: ended session keeps its keys",
    kv("core/consul/end-sessions", "changes.release(key, stored);", ";"),
  ),
  mutant(
    "consul: keys released that should be deleted",
    kv("core/consul/end-sessions", 'if (session.behavior === "delete")', "if (false)"),
  ),
  mutant(
    "consul: session outlives a critical check",
    kv(
      "core/registry/registry-changes",
      'now === "critical" && status !== "critical"',
      "!checks.some((check) => check.id === id)",
    ),
  ),
  mutant(
    "consul: session outlives a node that is down",
    kv("core/registry/registry-changes", 'node.state === "down"', "false"),
  ),
  mutant(
    "consul: session outlives a removed node",
    kv("core/registry/registry-changes", "this.#lost?.push({ node: name, check: undefined });", ""),
  ),
  mutant(
    "consul: session renewed behind its unapplied end",
    patchesOf("node")("replica/unapplied-entries", "this.#subjects.has(subject)", "false"),
  ),
  mutant(
    "consul: session renewed behind the unapplied failure of its check",
    kv("core/subjects", "ofNode(node), ...checks]", "ofNode(node)]"),
  ),
];
