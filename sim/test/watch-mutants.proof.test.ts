/** Bugs in watches that the simulations don't reach, or too rarely. Each names the test that must find it. */
import { patchesOf } from "../src/kernel/mutant.ts";
import { testMutants } from "./tested-mutants.ts";

const [node, server] = [patchesOf("node"), patchesOf("server")];
const CROWDS = "node/test/watch-crowds.test.ts";
const HUB = "node/src/watch/watch-hub.test.ts";
const STREAM = "server/src/streams/watch-stream.test.ts";
const ETCD = "etcd/test/watches.test.ts";

testMutants([
  [
    "the last part of a revision is joined to later ones",
    CROWDS,
    "only whole revisions",
    node("watch/batch-reader", "isFull || this.#isWithinRevision", "isFull"),
  ],
  [
    "a batch is shared with another position in its revision",
    HUB,
    "comes in parts",
    node(
      "watch/batch-reader",
      "batchName(feed, from);\n",
      "batchName(feed, { ...from, place: 0 });\n",
    ),
  ],
  [
    "a batch ends within a revision, and calls it whole",
    HUB,
    "a revision of many events",
    node("watch/batch-reader", "this.#closeBefore(position.revision);", "this.#closeBefore(0);"),
  ],
  [
    "a message is shared with a watch of fewer keys",
    CROWDS,
    "only its own part",
    node("watch/event-cache", "if (!isWhole)", "if (false)"),
  ],
  [
    "a watch gets only live events after a snapshot",
    CROWDS,
    "has overtaken the hub",
    node("watch/tail-reader", "feed.forgetBefore(revision + 1);", ""),
  ],
  [
    "the cache takes an open deletion for complete",
    CROWDS,
    "wait for a deletion cost nothing",
    node("watch/event-cache", "before.revision !== deletion?.revision", "true"),
  ],
  [
    "the slices of a deletion are noted after later revisions",
    CROWDS,
    "before the puts between",
    node("watch/feed", "last === undefined || comparePlaces(last, place) < 0", "true"),
  ],
  [
    "the cache has no budget",
    CROWDS,
    "keeps no events in memory",
    node("watch/event-cache", "this.#youngBytes + entry.bytes > generationBytes()", "false"),
  ],
  [
    "the cache keeps slices of larger buffers",
    CROWDS,
    "no larger buffer",
    node("watch/event-cache", "? new Uint8Array(bytes) :", "? bytes :"),
  ],
  [
    "the cache outlasts a compaction",
    CROWDS,
    "none that is compacted",
    node("watch/watch-hub", "compactedRevision !== this.#reader.compactedRevision", "false"),
  ],
  [
    "a quiet crowd waits for a round",
    CROWDS,
    "a quiet crowd",
    node("watch/rounds", "{ connection, eventsMs }", "{ connection, toldMs: eventsMs }"),
  ],
  [
    "a crowd is told in one burst",
    CROWDS,
    "all through a round",
    node("watch/rounds", "connection * OFFSET_MS", "0"),
  ],
  [
    "the cache drops what another feed wants",
    CROWDS,
    "only one watch wants",
    node("watch/watch-hub", "feedsOf(key).length === 1", "feedsOf(key).length > 0"),
  ],
  [
    "a compaction overtakes a crowd",
    CROWDS,
    "neither overtakes",
    node("watch/watch-hub", "this.#paced.filter(isUntold)", "[]"),
  ],
  [
    "joined events pass the end of a right",
    "server/test/server.test.ts",
    "no joined events",
    node("requests/store", "undefined && hold.stands()", "undefined"),
  ],
  [
    "joining makes a message too large",
    STREAM,
    "joining stops",
    server("streams/joined-messages", "end > JOINED_BYTES_MAX", "false"),
  ],
  [
    "joined messages have no budget",
    STREAM,
    "only spare memory",
    server("streams/watch-stream", "wanted.upToBytes(freeBytes)", "wanted"),
  ],
  [
    "joined events come between fragments",
    STREAM,
    "between the fragments",
    server("streams/watch-stream", "this.#mustWait(messages[0] as RevisionMessage)", "false"),
  ],
  [
    "joined events pass an answer about progress",
    STREAM,
    "must wait for an answer",
    server("streams/watch-stream", ".upToRevision(last)", ""),
  ],
  [
    "a header names the first joined revision",
    ETCD,
    "to resume after, by grpc",
    server("streams/joined-messages", "this.#messages.at(-1)", "this.#messages.at(0)"),
  ],
]);
