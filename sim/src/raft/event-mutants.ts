/** Bugs planted in how a node finds, shares and tells the events of its watches. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const node = patchesOf("node");

const [HUB, TAIL, READER] = ["watch/watch-hub", "watch/tail-reader", "watch/batch-reader"];
const BEGIN = "const next = beginOf(revision ?? counters.revision + 1);";

const POSITIONS: readonly Mutant[] = [
  mutant(
    "events: lost at a change of leader",
    node(
      TAIL,
      "const isDeleting =",
      "const { term } = readAppliedPosition(this.#parts.state);\n" +
        "if (term !== this.term) this.#passTo(counters.revision);\nthis.term = term;\n" +
        "const isDeleting =",
    ),
    node(TAIL, "readCounters, STATE_LEVEL", "readAppliedPosition, readCounters, STATE_LEVEL"),
  ),
  mutant(
    "events: told again after a reconnect",
    node(
      HUB,
      BEGIN,
      "const next = beginOf(revision === undefined ? counters.revision + 1 : revision - 1);",
    ),
  ),
  mutant(
    "events: a watch goes on with the latest revision of another node",
    node(HUB, BEGIN, "const next = beginOf(counters.revision + 1);"),
  ),
  mutant(
    "events: a mark is given early",
    node(
      HUB,
      "const revision = watch.next.revision - 1;",
      "const revision = currentRevision(this.#parts.state);",
    ),
  ),
  mutant(
    "events: a watch goes on although its past is compacted",
    node(READER, "from.revision < this.compactedRevision", "false"),
  ),
  mutant(
    "events: a declined one is lost",
    node("watch/open-watch", 'state === "full" ? at + 1 : at', "at + 1"),
  ),
  mutant(
    "events: the rest of a batch is lost",
    node("watch/open-watch", "count === messages.length", "count > 0 || count === messages.length"),
  ),
];

const SHARING: readonly Mutant[] = [
  mutant(
    "events: a feed that has forgotten its places still answers",
    node("watch/feed", "this.#since = revision;", ""),
  ),
  mutant(
    "events: those with and without previous records are mixed up",
    node("watch/event-cache", "previous ? part.withPrevious : part.plain", "part.plain"),
  ),
];

export const EVENT_MUTANTS: readonly Mutant[] = [...POSITIONS, ...SHARING];
