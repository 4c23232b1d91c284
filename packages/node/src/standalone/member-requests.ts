/**
 * `propose`, `read`, `promote` and `remove` on any member, and the leader's side of them (docs/wire/node.md).
 * N280: a write is sent again only after a reply that proves that it will never be applied.
 */
import { OptionProblems } from "@caucus/base";
import { type MemberKey, memberOf, type RaftDriver, type ReadOutcome } from "@caucus/raft";
import { copyBytes } from "@caucus/raft/internal";
import type { ForwardedReply, ForwardedWrite, NodeCalls, WriteReply } from "@caucus/rpc";
import type { LocalNode } from "../assembly/local-node.ts";
import { type AppliedResult, AppliedResults } from "../replica/applied-results.ts";
import { replyOfProposal } from "../requests/write-reply.ts";
import { type ChangeKind, planMemberChange } from "./member-change.ts";
import { type OpenCall, OpenCalls, type RaftCallOptions } from "./open-calls.ts";
import { SendWindow } from "./send-window.ts";

/**
 * A gRPC message has up to 16 MiB: 1 MiB of earlier messages, an append, and the command that reaches the
 * append's limit. A larger one would never arrive, and would hold up all later commands.
 */
export const COMMAND_BYTES_MAX: number = 12 * 1_024 * 1_024;
const RETRY_MS = 100;
const NO_BYTES = new Uint8Array(0);
const KINDS = ["propose", "promote", "remove"] as const;

type Kind = (typeof KINDS)[number];
type Reply = (reply: WriteReply<unknown>) => void;
type Found<Result> = AppliedResult<Result> | undefined;

/** An application's results have no known size, so they are counted. */
const KEPT_RESULTS = { max: 65_536, weigh: (): number => 1 };

export class MemberRequests<Result> {
  readonly driver: RaftDriver<Result>;
  readonly results: AppliedResults<Result>;
  readonly calls: OpenCalls;
  readonly #node: LocalNode;
  readonly #rpc: Pick<NodeCalls, "forward">;
  readonly #window: SendWindow;
  /** They name the cluster, because another one may have taken over the address of a former leader. */
  readonly #tags: Readonly<Record<Kind, Buffer>>;

  constructor(node: LocalNode, driver: RaftDriver<Result>, rpc: Pick<NodeCalls, "forward">) {
    const tagOf = (kind: Kind): Buffer => Buffer.from(`${kind} ${node.promises.cluster}`);
    this.driver = driver;
    this.results = new AppliedResults(driver.status().appliedIndex, KEPT_RESULTS);
    this.calls = new OpenCalls(node.clock, node.deadlines);
    this.#node = node;
    this.#rpc = rpc;
    this.#window = new SendWindow(node.config.raftDriver.proposalsMax);
    this.#tags = { propose: tagOf("propose"), promote: tagOf("promote"), remove: tagOf("remove") };
  }

  propose(command: Uint8Array, options: RaftCallOptions = {}): Promise<Result> {
    return this.calls.run(options, "not_applied", async (call) => {
      const data = copyBytes("a command", command, COMMAND_BYTES_MAX);
      const found = await this.#window.run(call, data.length, () =>
        this.#write(call, "propose", data),
      );
      if (found !== undefined) return found.result as Result;
      throw call.fail("compacted", "the result is lost, as this member has passed over the entry");
    });
  }

  read(options: RaftCallOptions = {}): Promise<void> {
    return this.calls.run(options, undefined, (call) => this.#read(call));
  }

  promote(id: number, options: RaftCallOptions = {}): Promise<void> {
    return this.calls.run(options, "not_applied", async (call) => {
      await this.#write(call, "promote", Buffer.from(await this.#keyOf(call, id)));
    });
  }

  remove(id: number, options: RaftCallOptions = {}): Promise<void> {
    return this.calls.run(options, "not_applied", async (call) => {
      const key = await this.#keyOf(call, id);
      if (this.driver.status().configuration.voters.every((voter) => voter === key))
        throw call.fail("conflict", `member ${id} is the only voter, so promote another one first`);
      await this.#write(call, "remove", Buffer.from(key));
    });
  }

  /** Carries out another member's write, and never forwards it again. */
  accept(write: ForwardedWrite, reply: (reply: ForwardedReply) => void): void {
    const { data, principal = NO_BYTES, timeoutMs } = write;
    const kind = KINDS.find((each) => this.#tags[each].equals(principal));
    const done: Reply = (answer) =>
      reply(answer.kind === "applied" ? { ...answer, result: NO_BYTES } : answer);
    if (kind === undefined || data.length > COMMAND_BYTES_MAX)
      done({ kind: "refused", reason: "not-understood" });
    else this.#lead(kind, data, this.#node.clock.monotonicMs() + timeoutMs, done, true);
  }

  async #keyOf(call: OpenCall, id: number): Promise<MemberKey> {
    // This member may not have heard of a learner that has just joined.
    await this.#read(call);
    const { members } = this.driver.status().configuration;
    const key = members.find(({ label }) => label === id)?.key;
    const problems = new OptionProblems();
    if (key === undefined)
      problems.add("id", id, `that of a member (${members.map(({ label }) => label).join(", ")})`);
    problems.refuse();
    return `${key}`;
  }

  async #read(call: OpenCall): Promise<void> {
    call.progress = "no leader has confirmed that this member is up to date";
    const read = await call.step<ReadOutcome>((done) => this.driver.read(call.deadlineMs, done));
    if (read.kind === "overloaded") throw call.fail("overloaded", `at most ${read.limit} can wait`);
    if (read.kind === "stopped") throw call.fail("unavailable", "this member has stopped");
    if (read.kind !== "ready") throw call.fail("timeout", "the timeout has passed");
  }

  async #write(call: OpenCall, kind: Kind, data: Uint8Array): Promise<Found<Result>> {
    const { clock, deadlines } = this.#node;
    for (;;) {
      const found = await this.#attempt(call, kind, data);
      if (typeof found !== "string") return found;
      call.outcome = "not_applied";
      call.progress = `the write was not applied: ${found}`;
      // An attempt just before the timeout would only turn this certain outcome into an unknown one.
      const retryMs = clock.monotonicMs() + RETRY_MS;
      await call.step<void>((retry) => {
        if (retryMs + RETRY_MS < call.deadlineMs) deadlines.add(retryMs, retry);
      });
    }
  }

  /** Resolves with a text if the write certainly did not happen, which says why. */
  async #attempt(call: OpenCall, kind: Kind, data: Uint8Array): Promise<Found<Result> | string> {
    const view = this.driver.view();
    const leader = memberOf(view.configuration.configuration, view.leader ?? "");
    const timeoutMs = call.deadlineMs - this.#node.clock.monotonicMs();
    if (leader === undefined) return "no leader is known";
    if (timeoutMs <= 0) return "it has waited too long to be sent";
    const wait = this.results.open();
    try {
      const reply = await call.step<WriteReply<unknown>>((done) => {
        call.outcome = "unknown";
        call.progress = "it is unknown whether the write is applied, so it was not repeated";
        if (view.role === "leader") this.#lead(kind, data, call.deadlineMs, done, false);
        else
          this.#rpc.forward(
            leader.rpcAddress,
            { data, principal: this.#tags[kind], timeoutMs },
            done,
          );
      });
      const who = `member ${leader.label}`;
      if (reply.kind === "not-leader") return `${who} no longer leads`;
      if (reply.kind === "overloaded") return `${who} can't take it yet (${reply.limit})`;
      if (reply.kind === "refused") return `${who} has not taken it (${reply.reason})`;
      if (reply.kind === "unknown") {
        const code = this.#node.clock.monotonicMs() < call.deadlineMs ? "unavailable" : "timeout";
        throw call.fail(code, `${who} has not confirmed the write (${reply.reason})`);
      }
      // Nobody tells a member that its own removal is committed.
      if (kind === "remove" && Buffer.from(data).toString() === this.#node.self.key)
        return undefined;
      call.progress = "the leader has applied the write, so don't repeat it";
      return await call.step<Found<Result>>((done) => this.results.find(wait, reply.index, done));
    } finally {
      this.results.close(wait);
    }
  }

  #lead(kind: Kind, data: Uint8Array, deadlineMs: number, done: Reply, isForwarded: boolean): void {
    if (kind === "propose")
      this.driver.propose(data, deadlineMs, (end) => done(replyOfProposal(end)), isForwarded);
    else this.#changeMembers(kind, Buffer.from(data).toString(), deadlineMs, done);
  }

  #changeMembers(kind: ChangeKind, key: MemberKey, deadlineMs: number, done: Reply): void {
    const status = this.driver.status();
    const { config, self } = this.#node;
    const plan = planMemberChange(kind, key, status, self.key, config.raft.electionTimeoutMs);
    const later = (limit: string): void => done({ kind: "overloaded", limit });
    const applied = (index: number): void =>
      done({ kind: "applied", index, term: 0, result: undefined });
    if (status.role !== "leader") done({ kind: "not-leader" });
    else if (plan.kind === "wait") later(plan.reason);
    else if (plan.kind === "done") applied(this.driver.view().configuration.index);
    else
      this.driver.changeMembership(plan.change, deadlineMs, (end) => {
        if (end.kind === "changed") applied(end.index);
        else if (end.kind === "unknown") done(replyOfProposal(end));
        else later(end.kind === "invalid" ? end.message : end.kind);
      });
  }
}
