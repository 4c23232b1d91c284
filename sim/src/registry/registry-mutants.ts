/** Bugs planted in the service registry. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const registry = patchesOf("registry");

export const REGISTRY_MUTANTS: readonly Mutant[] = [
  mutant(
    "late report takes effect",
    kv("core/registry/node-commands", "if (index === ifIndex)", "if (true)"),
  ),
  mutant(
    "return of a node dates its checks anew",
    kv("core/registry/registry-changes", " || isReturn", ""),
  ),
  mutant(
    "late claim takes effect",
    kv("core/registry/node-commands", "(before?.version ?? 0) !== ifVersion", "false"),
  ),
  mutant(
    "node goes down without a new index",
    kv("core/registry/node-commands", '? "none" : "health"', '? "none" : "none"'),
  ),
  mutant(
    "removal leaves the index of its service",
    kv("core/registry/registry-changes", "added < 0 ? this.#head.index", "false ? 0"),
  ),
  mutant(
    "feed reads a state behind the copy",
    kv(
      "core/registry/registry-feed",
      "if (head.index < Math.max(index, seenIndex))",
      "if (head.index < index) return { ...readRows(reader, head, head.index, REGISTRY_ROW_BOUNDS.from), isFirst: true };\nif (false)",
    ),
  ),
  mutant(
    "feed leaves out the name of a removed instance",
    kv("core/registry/registry-feed", 'read(registryKey("name", foldCase(service)));', ";"),
  ),
  mutant(
    "copy keeps a view when its node changes",
    registry("core/catalog", "return isSeen ? this.instancesOf(row.name) : [];", "return [];"),
  ),
  mutant(
    "copy shows hidden instances",
    registry("core/service-view", "return node.silentMs > 0 &&", "return false &&"),
  ),
  mutant(
    "every change wakes a read",
    registry("driver/waiters", "index > waiter.index ||", "true ||"),
    registry("driver/waiters", "const keys = isReload", "const keys = true"),
  ),
  mutant("no change wakes a read", registry("driver/waiters", "index > waiter.index ||", "")),
  mutant(
    "lapsed presence alone marks a node down",
    registry("core/presence/presences", "&& isLost(node.gossipName)", ""),
  ),
  mutant(
    "gossip alone marks a node down",
    registry("core/presence/presences", "silenceMs >= LAPSE_MS && isLost", "isLost"),
  ),
  mutant(
    "agent without gossip lapses like one with",
    registry("core/presence/presences", "hasLapsed = gossips(node)", "hasLapsed = true"),
  ),
  mutant(
    "shared page leaves out changes",
    registry("member/shared-feed", "after <= index", "true"),
  ),
  mutant(
    "old shared page counts as complete",
    registry("member/shared-feed", "next.index === next.seenIndex ? chunk.head : undefined", "now"),
  ),
  mutant(
    "restart gets no grace",
    registry(
      "core/presence/presences",
      "silenceMs >= (node.downAtMs || GRACE_MS)",
      "silenceMs >= LAPSE_MS",
    ),
  ),
  mutant(
    "mass silence is not braked",
    registry("core/presence/presences", "silent >= BRAKE_NODES_MIN &&", "false &&"),
  ),
  mutant(
    "leader that stood still counts that as silence",
    registry("core/presence/presences", "pauseMs > STALL_MS", "false"),
  ),
  mutant(
    "new term keeps the times of the old one",
    registry(
      "driver/presence-keeper",
      "presences: new Presences()",
      "presences: this.#led?.presences ?? new Presences()",
    ),
  ),
  mutant(
    "node that is heard again stays down",
    registry("core/presence/presences", "hasRenewed && silenceMs < LAPSE_MS", "false"),
  ),
  mutant(
    "failed report is not repeated",
    registry("driver/own-checks", "for (const { id } of reports)", "for (const { id } of [])"),
    registry(
      "driver/check-runner",
      "this.#arm();\n        this.#changed();",
      "this.#arm();\n        if (this.told !== this.state.wanted.status) this.#changed();\n this.told = this.state.wanted.status;",
    ),
  ),
  mutant(
    "every result of a check is written",
    registry("driver/own-checks", "isNews(state.wanted, recorded)", "true"),
  ),
  mutant(
    "time to live never ends",
    registry("core/check-state", "nowMs >= this.#expiresAtMs", "false"),
    registry("core/check-state", "Math.min(this.#expiresAtMs, ", "Math.min("),
  ),
  mutant(
    "check that has flapped never recovers",
    registry("core/check-state", "nowMs >= this.#sinceMs + CALM_MS", "false"),
    registry("core/check-state", "? NEVER : this.#sinceMs + CALM_MS", "? NEVER : NEVER"),
  ),
  mutant(
    "instance that is no longer declared stays",
    registry("driver/own-node", "!isDeclared || declaredIds", "true || declaredIds"),
  ),
  mutant(
    "namesake elsewhere takes the name at once",
    registry("driver/own-node", "node.address !== address &&", "false &&"),
  ),
  mutant(
    "removal is not recorded",
    kv("core/registry/node-commands", "if (mayReturn &&", "if (false &&"),
  ),
  mutant(
    "returning instance loses its maintenance",
    kv(
      "core/registry/node-commands",
      "decode(value), createIndex: 0",
      "decode(value), maintenance: undefined, createIndex: 0",
    ),
  ),
  mutant(
    "namesake gets what a removal took",
    kv("core/registry/removal-records", "node.address !== claimed.address", "false"),
  ),
  mutant(
    "dead node that was removed returns with its instances",
    kv("core/registry/removal-records", 'node.state === "up"', "true"),
  ),
  mutant(
    "record of a removal keeps its instances",
    kv("core/registry/removal-records", "state.delete(key);", ";"),
  ),
  mutant(
    "removed node asks for nothing back",
    registry("driver/own-node", "if (ifVersion === 0)", "if (false)"),
  ),
  mutant(
    "node waits for state level 16",
    registry("driver/own-node", 'reason !== "state_level" &&', ""),
  ),
  mutant(
    "gossip takes out the last instances",
    registry("core/presence/suspicions", "trusted.length === 0 ? healthy : trusted", "trusted"),
  ),
  mutant(
    "gossip counts beside a leader",
    registry("driver/registry", "catalog.isLoaded && this.isCutOff", "catalog.isLoaded"),
  ),
  mutant(
    "failures are not gossiped",
    registry("driver/own-checks", "failingText(this.#failing)", '""'),
  ),
];
