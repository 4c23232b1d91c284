/** Bugs planted in gossip, each as small as possible. Each breaks a rule of docs/spec/gossip.md. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";
import { SEAL_MUTANTS } from "./seal-mutants.ts";

const chitchat = patchesOf("chitchat");

const SENDING: readonly Mutant[] = [
  mutant(
    "tombstone not sent",
    chitchat(
      "core/node-state",
      "if (entry.version > version && ",
      "if (entry.version > version && entry.status !== 'delete' && ",
    ),
  ),
  mutant(
    "collected versions of the peer ignored",
    chitchat(
      "core/compute-delta",
      "peerGc < state.lastGcVersion && peerMax < state.lastGcVersion",
      "false",
    ),
  ),
  mutant(
    "first stale version left out",
    chitchat(
      "core/node-state",
      "if (entry.version > version && ",
      "if (entry.version > version + 1n && ",
    ),
  ),
  mutant(
    "key-values out of order",
    chitchat(
      "core/node-state",
      "            this.#remove(held);\n        this.#keyValues.set",
      "            this.#grow(0);\n        this.#keyValues.set",
    ),
  ),
  mutant(
    "max version not sent without key-values",
    chitchat("core/compute-delta", "if (news.keyValues.length === 0)", "if (false)"),
  ),
  mutant(
    "delta above the datagram",
    chitchat(
      "core/outgoing-messages",
      "acceptBytesMax: room - RESERVED_BYTES - ownDigestBytes,",
      "acceptBytesMax: 2 * room,",
    ),
    chitchat(
      "core/outgoing-messages",
      "const bytesMax = room - HEADER_BYTES - ownDigestBytes;",
      "const bytesMax = 2 * room;",
    ),
  ),
];

const APPLYING: readonly Mutant[] = [
  mutant(
    "own state taken from others",
    chitchat(
      "core/gossip-node",
      "            if (key === this.cluster.selfKey)\n                continue;\n            const outcome = this.cluster.apply",
      "            const outcome = this.cluster.apply",
    ),
  ),
  mutant(
    "delta from the future applied",
    chitchat("core/node-state", "if (fromVersionExcluded > this.maxVersion)", "if (false)"),
  ),
  mutant(
    "older delta applied",
    chitchat("core/node-state", "if (isCompatible && this.maxVersion >= maxVersion)", "if (false)"),
  ),
  mutant(
    "reset of a newer state",
    chitchat(
      "core/node-state",
      "lastGcVersion <= this.lastGcVersion || lastGcVersion <= this.maxVersion",
      "lastGcVersion <= this.lastGcVersion",
    ),
    chitchat(
      "core/compute-delta",
      "peerGc < state.lastGcVersion && peerMax < state.lastGcVersion",
      "peerGc < state.lastGcVersion",
    ),
  ),
  mutant(
    "reset keeps the old keys",
    chitchat("core/node-state", "this.#clear();\n        this.heartbeat", "this.heartbeat"),
  ),
  mutant(
    "reset forgets what was collected",
    chitchat(
      "core/node-state",
      "this.maxVersion = 0n;\n        this.lastGcVersion = lastGcVersion;",
      "this.maxVersion = 0n;",
    ),
  ),
  mutant(
    "older version of a key stored",
    // Three checks keep an old version out. The first is in the decoder, which skips what is known.
    chitchat("core/gossip-node", ", this.#newsAbove);", ");"),
    chitchat("core/node-state", "version > floor &&", "version > 0n &&"),
    chitchat("core/node-state", "if (held !== undefined && held.version >= version)", "if (false)"),
  ),
  mutant(
    "collecting does not raise the collected version",
    chitchat("core/node-state", "this.lastGcVersion = collected;", ""),
  ),
  mutant(
    "tombstone never collected",
    chitchat(
      "core/node-state",
      "held.sinceMs === undefined || nowMs < held.sinceMs + graceMs",
      'held.sinceMs === undefined || held.status === "delete" || nowMs < held.sinceMs + graceMs',
    ),
  ),
];

const MEMBERS: readonly Mutant[] = [
  mutant(
    "heartbeat not monotone",
    chitchat(
      "core/cluster-state",
      "if (heartbeat <= state.heartbeat)",
      "if (heartbeat === state.heartbeat)",
    ),
  ),
  mutant(
    "echo of a forgotten node taken in",
    chitchat(
      "core/cluster-state",
      "putNewest(this.#forgotten, key, state.heartbeat, this.#limits.forgottenNodesMax);",
      "",
    ),
  ),
  mutant(
    "earlier life not noticed",
    chitchat(
      "core/gossip-node",
      "return heartbeat > self.heartbeat || maxVersion > self.maxVersion;",
      "return false;",
    ),
  ),
  mutant(
    "hidden behind an earlier life with a later clock",
    chitchat("core/gossip-node", "if (isHiddenBy(this.id, id))", "if (false)"),
  ),
  mutant(
    "own keys lost with the old generation",
    chitchat("core/own-keys", 'if (held.status === "delete")', "if (true)"),
  ),
  mutant("farewell ignored", chitchat("core/failure-detector", "&& !hasLeft", "")),
  mutant(
    "dead node never forgotten",
    chitchat(
      "core/failure-detector",
      "if (nowMs >= sinceMs + this.#config.deadNodeGraceMs)",
      "if (false)",
    ),
  ),
  mutant(
    "dead node offered past half of the grace",
    chitchat(
      "core/failure-detector",
      "this.#config.deadNodeGraceMs / 2",
      "this.#config.deadNodeGraceMs",
    ),
  ),
  mutant(
    "prior of the mean ignored",
    chitchat("core/failure-detector", "const PRIOR_WEIGHT = 5;", "const PRIOR_WEIGHT = 0;"),
  ),
  mutant(
    "long silences counted as intervals",
    chitchat("core/failure-detector", "nowMs - last > config.maxIntervalMs", "false"),
  ),
  mutant(
    "window never filled anew",
    chitchat("core/failure-detector", "interval - (this.#intervals[this.#next] ?? 0)", "interval"),
  ),
  mutant(
    "silent node stays live",
    chitchat("core/failure-detector", "phi <= this.#config.phiThreshold", "true"),
  ),
  mutant(
    "seeds and dead nodes never asked",
    chitchat("core/target-selection", "if (dead.size > 0 &&", "if (false &&"),
    chitchat(
      "core/target-selection",
      "if (seeds.size > 0 &&",
      "if (live.size === 0 && seeds.size > 0 &&",
    ),
  ),
];

const STRANGERS: readonly Mutant[] = [
  mutant(
    "hearsay passed on without limit",
    chitchat("core/hearsay", "this.#toldBytes + bytes > bytesMax", "false"),
  ),
  mutant(
    "strangers answered at any length",
    chitchat("core/address-proofs", "STRANGER_FACTOR * cameBytes", "DATAGRAM_BYTES_MAX"),
  ),
  mutant(
    "heartbeat told to one address can be guessed",
    chitchat("core/address-proofs", "const LEAP = 2 ** 26;", "const LEAP = 1;"),
  ),
  mutant(
    "any answer proves an address",
    chitchat(
      "core/address-proofs",
      "questionKey(formatSocketAddress(address), heartbeat)",
      "[...this.#questions.keys()].findLast((key) => key.startsWith(questionKey(formatSocketAddress(address), '')))",
    ),
  ),
  mutant(
    "address of a made-up node told everything",
    chitchat("core/handshakes", "!isShort && !this.#addresses.isProved(to, nowMs)", "false"),
  ),
];

export const GOSSIP_MUTANTS: readonly Mutant[] = [
  ...SENDING,
  ...APPLYING,
  ...MEMBERS,
  ...STRANGERS,
  ...SEAL_MUTANTS,
];
