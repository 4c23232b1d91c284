/** A member in a process of its own. It answers each message of its parent with a report. */
import { KNOWN_STATE_LEVEL } from "@caucus/node";
import { launch } from "./member.ts";

export interface Report {
  readonly isReady: boolean;
  readonly leads: boolean;
  readonly term: number;
  readonly connections: number;
  /** Bytes in the three budgets, watches, and calls. */
  readonly held: readonly number[];
  /** The most in one pool. Each class of sizes has its own, with a share for each client. */
  readonly heldBytesMax: number;
  /** Connections that were closed because they read nothing. */
  readonly cut: number;
  readonly residentBytesMax: number;
  /** In time of the processor, so that a busy machine does not add to it. */
  readonly turnMsMax: number;
}

const { count, etcd, node } = JSON.parse(process.argv[2] ?? "");
const member = await launch({ etcd }, node);
const { responses, events, records, requests } = member.server.budgets.user;
const pools = [responses, events, records, requests].flatMap((budget) =>
  [1, budget.max / 4, budget.max].map((bytes) => budget.poolFor(bytes)),
);
let [heldBytesMax, turnMsMax, used] = [0, 0, process.cpuUsage()];

setInterval(() => {
  const { system, user } = process.cpuUsage(used);
  used = process.cpuUsage();
  turnMsMax = Math.max(turnMsMax, (system + user) / 1_000);
  heldBytesMax = Math.max(heldBytesMax, ...pools.map((pool) => pool.bytes));
}, 5);

process.on("disconnect", () => process.exit());
process.on("message", async () => {
  const { metrics, service } = member.node;
  const { configuration, role, stateLevel, term } = service.status();
  const calls = await member.metric("caucus_etcd_calls_open");
  process.send?.({
    ...{ leads: role === "leader", term, heldBytesMax, turnMsMax },
    isReady:
      service.readiness().isReady &&
      configuration.voters.length === count &&
      stateLevel === KNOWN_STATE_LEVEL,
    connections: member.etcd.connections.counts().open,
    held: [
      responses.bytes + records.bytes,
      events.bytes,
      requests.bytes,
      metrics.counts().watches.open,
      calls,
    ],
    cut: responses.ended + events.ended + records.ended,
    residentBytesMax: process.resourceUsage().maxRSS * 1_024,
  } satisfies Report);
});
process.send?.(member.port);
