import type { CommandResult, KeyRecord, StateReader } from "@caucus/kv";
import type { StateMachine } from "@caucus/raft";
import { hasHistoryAhead } from "./checkers/history-ahead-hidden.ts";
import type { ObservedNode } from "./checkers/raft-checker.ts";
import type { RaftWorld } from "./raft-world.ts";

/** A batch ends after each entry whose index is a multiple of this. */
const STOP_EVERY = 10;
/** A batch that begins with a multiple of this is put off once. */
const WAIT_EVERY = 29;
/** After so many turns, a long entry is put off for a while, so that faults can meet it midway. */
const TURNS_AT_ONCE = 3;
const TURNS_PUT_OFF = 12;

/** Wraps a state machine, so the checkers see the entries it applies and the snapshots it opens. */
export function observeStateMachine(
  inner: StateMachine,
  node: ObservedNode & { readonly state: StateReader; piecesUntilHold: number },
  { counters, inspector, suite }: Pick<RaftWorld, "counters" | "inspector" | "suite">,
): StateMachine {
  let waitedAt = 0;
  /** How many turns the batch that is under way has had. */
  let turns = 0;
  let putOff = 0;
  return {
    opened: inner.opened,
    canRead: (data) => inner.canRead(data),
    apply(entries) {
      if (node.piecesUntilHold === 0) return [];
      // R42: no simulated batch is large enough to end early by itself.
      const first = entries[0]?.entry.index ?? 0;
      if (first % WAIT_EVERY === 0 && first !== waitedAt) {
        waitedAt = first;
        return [];
      }
      if (turns > 0 && putOff-- > 0) return [];
      const stop = entries.findIndex(({ entry }) => entry.index % STOP_EVERY === 0);
      const results = inner.apply(stop === -1 ? entries : entries.slice(0, stop + 1));
      entries.slice(0, results.length).forEach((applied, at) => {
        suite.applied(node, applied, resultText(results[at] as CommandResult | undefined));
      });
      turns = inner.isWorking?.() ? turns + 1 : 0;
      putOff = turns === TURNS_AT_ONCE ? TURNS_PUT_OFF : 0;
      if (turns === 1) counters.add("entry applied in turns");
      if (turns > 0 && hasHistoryAhead(node.state)) {
        counters.add("turn with history ahead");
        node.piecesUntilHold--;
      }
      if (turns === 0) inspector.applied(node, node.state);
      else inspector.midway(node, node.state);
      return results;
    },
    isWorking: () => turns > 0 && turns !== TURNS_AT_ONCE && node.piecesUntilHold > 0,
    durableIndex: () => inner.durableIndex(),
    flush: () => inner.flush?.(),
    openSnapshot() {
      const source = inner.openSnapshot();
      suite.snapshotOpened(node, source.meta);
      return source;
    },
    receiveSnapshot: (meta) => inner.receiveSnapshot(meta),
    installed(meta) {
      turns = 0;
      inner.installed(meta);
      if (hasHistoryAhead(node.state)) counters.add("snapshot with history ahead");
      inspector.replaced(node, node.state);
    },
  };
}

/** A short text that differs for different results. */
function resultText(result: CommandResult | undefined): string {
  if (result === undefined) return "";
  switch (result.kind) {
    case "done":
      return `done ${result.revision} ${result.count} ${recordText(result.previous)}`;
    case "compare-and-set":
      return `cas ${result.revision} ${result.succeeded} ${recordText(result.current)}`;
    case "session":
      return `session ${result.revision} ${result.session}`;
    case "lease":
      return `lease ${result.revision} ${result.lease}`;
    case "claim":
      return `claim ${result.revision} ${result.token} ${result.isHolder}`;
    case "consul-txn":
      return `consul ${result.revision} ${result.outcomes.map(({ failure }) => failure)}`;
    case "refused":
      return `refused ${result.reason}`;
    case "deferred":
      return `deferred ${result.deferral.cause} ${result.deferral.revision}`;
    case "transaction":
    case "transact":
      return `${result.kind} ${result.revision} ${result.succeeded}`;
  }
}

function recordText(record: KeyRecord | undefined): string {
  if (record === undefined) return "";
  return `${record.createRevision}/${record.modRevision}/${record.version}`;
}
