/** Bugs around large deletions, planted in code that no simulation runs. Each names the test that must find it. */
import { patchesOf } from "../src/kernel/mutant.ts";
import { type TestedMutant, testMutants } from "./tested-mutants.ts";

const [kv, node, etcd] = [patchesOf("kv"), patchesOf("node"), patchesOf("etcd")];
const NODES = "node/test/sliced-deletions.test.ts";

const MUTANTS: readonly TestedMutant[] = [
  [
    "a reader thread reads half a deletion",
    "node/test/sliced-readers.test.ts",
    "N220: a reader thread",
    node("runtime/readers", "applied = completeRevision(state)", "applied = revision"),
  ],
  [
    "a list of changes has half a deletion",
    NODES,
    "N355: only requests and watches",
    node("readers/history-changes", "checkPassed(guarded, range, until);", ""),
  ],
  [
    "a deleted claim is listed as a lock's holder",
    NODES,
    "N350: leases and locks",
    kv("core/deletions/guarded-reader", 'kind === "queue"', "false"),
  ],
  [
    "a lease that has ended with its key is listed",
    NODES,
    "N350: leases and locks",
    node("replica/lease-reads", "!hasEndedWithKey(state, record.lease, record)", "true"),
  ],
  [
    "a backup does not wait",
    NODES,
    "N356: a backup without a timeout",
    node("backup/node-backups", "service.completeHistory(options)", "service.history(options)"),
  ],
  [
    "a restore leaves a deletion open",
    NODES,
    "N356: a local backup",
    node("backup/cluster-builder", "await this.finishDeletion(signal);", ""),
  ],
  [
    "a request for progress holds back other watches",
    "etcd/src/services/watch/progress.test.ts",
    "N355: no events",
    etcd("services/watch/progress", "stream?.watch.awaitsDeletion()", "false"),
  ],
];

testMutants(MUTANTS);
