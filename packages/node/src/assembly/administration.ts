/**
 * Operations that only the leader can perform. They run here when this node leads; otherwise they
 * are sent to the leader.
 */

import { CaucusError } from "@caucus/base";
import { readRegistryHead } from "@caucus/kv";
import type { LogIndex } from "@caucus/raft";
import type { AdminReply, AdminRequest, NodeCalls } from "@caucus/rpc";
import {
  type AdminInput,
  type AdminMethod,
  type AdminResult,
  checkAdminInput,
  checkAdminMethod,
} from "../admin/admin-calls.ts";
import { askMember } from "../admin/ask-member.ts";
import { parseJson } from "../admin/json-fields.ts";
import { replyError } from "../api/refusals.ts";
import { digestKeys } from "../backup/key-digest.ts";
import { partialAnswer } from "../leases/partial-answer.ts";
import { CHANGE_TIMEOUT_MS } from "../membership/autopilot/membership-changes.ts";
import { CATCH_UP_TIMEOUT_MS } from "../membership/autopilot/operator-changes.ts";
import { WAITING_MAX } from "../replica/leader-routing.ts";
import { refuseLate, requestDeadline, waitForRetry } from "../requests/request-deadline.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { ActiveMember } from "./active-member.ts";

/** Longer than the leader's own timeouts, so that the leader's reply arrives first. */
const CALL_TIMEOUT_MS: number = CATCH_UP_TIMEOUT_MS + 2 * CHANGE_TIMEOUT_MS;

/** Short, because a node that was just removed may never apply its own removal. */
const SEEN_TIMEOUT_MS = 1_000;

export interface AdministrationParts
  extends Pick<NodeContext, "clock" | "deadlines" | "slices" | "stalls"> {
  readonly calls: Pick<NodeCalls, "admin">;
  /** @throws CaucusError while the node belongs to no cluster */
  readonly require: () => ActiveMember;
}

export class Administration {
  readonly #parts: AdministrationParts;

  constructor(parts: AdministrationParts) {
    this.#parts = parts;
  }

  /**
   * Handles a request that another member sent because it believes this node leads.
   * @throws CaucusError `invalid_argument` for an invalid request, which no real member sends (N64)
   */
  async answer({ beginWithinMs, body, method: name }: AdminRequest): Promise<AdminReply> {
    const method = checkAdminMethod(name);
    const input = checkAdminInput(method, parseJson(body));
    const { clock, require, stalls } = this.#parts;
    const deadlineMs = stalls.arrivedMs() + beginWithinMs;
    try {
      // An explanation changes nothing, so it does no harm if it comes late.
      if (method !== "explain") refuseLate(clock, deadlineMs);
      const active = require();
      const canAnswer =
        method === "digest-keys" ||
        method === "report-member" ||
        method === "ping-voter" ||
        active.routing.route.kind === "self";
      if (!canAnswer) throw replyError({ kind: "not-leader" });
      const result = JSON.stringify(await run(active, method, input, deadlineMs));
      return { kind: "done", result, appliedIndex: active.raft.status().appliedIndex };
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      return { kind: "failed", error: { ...error, message: error.message } };
    }
  }

  /**
   * Sends one request to the node that is believed to lead, without retries.
   * @throws CaucusError
   */
  async askLeader<Method extends AdminMethod>(
    method: Method,
    input: AdminInput<Method>,
    timeoutMs: number,
    isStreamed: boolean = false,
  ): Promise<AdminResult<Method>> {
    const { route } = this.#parts.require().routing;
    if (route.kind !== "other") throw new CaucusError("no_leader", "no other node is the leader");
    const limits = { beginWithinMs: timeoutMs, timeoutMs, isStreamed };
    const { result } = await askMember(this.#parts.calls, route.leader, method, input, limits);
    return result;
  }

  /**
   * Runs the method on the leader: here if this node leads, otherwise remotely. Waits for a leader
   * if none is known.
   * @throws CaucusError with `outcome`
   */
  async onLeader<Method extends AdminMethod>(
    method: Method,
    input: AdminInput<Method>,
  ): Promise<AdminResult<Method>> {
    checkAdminInput(method, input);
    const { calls, clock, require, stalls } = this.#parts;
    const deadlineMs = requestDeadline(stalls.arrivedMs());
    for (;;) {
      refuseLate(clock, deadlineMs);
      const leftMs = deadlineMs - clock.monotonicMs();
      const active = require();
      const { route } = active.routing;
      try {
        if (route.kind === "self") return await run(active, method, input, deadlineMs);
        if (route.kind === "other") {
          const limits = { beginWithinMs: leftMs, timeoutMs: CALL_TIMEOUT_MS };
          const answer = await askMember(calls, route.leader, method, input, limits);
          await this.#seen(active, answer.appliedIndex);
          return answer.result;
        }
      } catch (thrown) {
        const error = CaucusError.from(thrown);
        if (error.code !== "no_leader" || error.outcome === "unknown") throw error;
      }
      await this.#waitForLeader(active, deadlineMs);
    }
  }

  /**
   * N50: waits until this node has applied the leader's change, so that the caller can see it here.
   */
  #seen({ applied }: ActiveMember, index: LogIndex): Promise<void> {
    const deadlineMs = this.#parts.clock.monotonicMs() + SEEN_TIMEOUT_MS;
    return new Promise((resolve) => applied.wait(index, deadlineMs, resolve));
  }

  #waitForLeader(active: ActiveMember, deadlineMs: number): Promise<void> {
    const { clock, deadlines } = this.#parts;
    const options = { outcome: "not_applied" } as const;
    return new Promise((resolve, reject) => {
      waitForRetry(active.routing, deadlines, clock, deadlineMs, (end) => {
        if (end === "retry") resolve();
        else if (end === "deadline")
          reject(new CaucusError("no_leader", "no leader is known", options));
        else
          reject(
            CaucusError.overloaded(
              `${WAITING_MAX} requests are already waiting for a leader`,
              options,
            ),
          );
      });
    });
  }
}

type Runners = {
  readonly [Method in AdminMethod]: (
    active: ActiveMember,
    input: AdminInput<Method>,
    deadlineMs: number,
  ) => Promise<AdminResult<Method>>;
};

const RUNNERS: Runners = {
  "add-learner": ({ autopilot }, input) => autopilot.operator.addLearner(input),
  "change-membership": ({ autopilot }, input) => autopilot.operator.changeMembership(input),
  "remove-member": ({ autopilot }, input) => autopilot.operator.removeMember(input),
  "set-membership-policy": ({ autopilot }, input) => autopilot.policy.change(input),
  "transfer-leadership": async ({ autopilot, leadership }, { label }) => {
    await autopilot.operator.transferLeadership(label);
    leadership.respectTransfer();
    return {};
  },
  explain: async ({ autopilot }, { key }) => autopilot.explain(key, false),
  "renew-leases": async (active, { asker, leases }, deadlineMs) => {
    const ids = leases.map(BigInt);
    const bound = asker && active.raft.boundFor(asker);
    return active.leases.renewEach(ids, deadlineMs, (each) => partialAnswer(active, each), bound);
  },
  "lease-time": async ({ applied, clock, leases }, { after = 0, lease }, deadlineMs) => {
    // N331: a follower may have applied the grant before this leader.
    await new Promise<void>((resolve) => applied.wait(after, deadlineMs, resolve));
    refuseLate(clock, deadlineMs);
    return { remainingMs: leases.remainingMs(BigInt(lease)) };
  },
  "renew-presences": async ({ presencesRenewed, state }, { nodes }) => {
    presencesRenewed(nodes);
    return { index: readRegistryHead(state).index };
  },
  "report-member": async ({ report, self }, { key, traffic }) => {
    if (key !== self.key) throw new CaucusError("not_found", "another node has this address now");
    return report(traffic);
  },
  "ping-voter": async ({ leadership, self }, { key, ...note }) => {
    if (key !== self.key) throw new CaucusError("not_found", "another node has this address now");
    return leadership.answer(note);
  },
  "report-disk": async ({ disk }, report) => disk.answer(report),
  "compare-history": async ({ comparison }, report) => comparison.answer(report),
  "digest-keys": async (active, request) => ({
    digest: await digestKeys({ ...active, cluster: active.raft.cluster }, request),
  }),
};

function run<Method extends AdminMethod>(
  active: ActiveMember,
  method: Method,
  input: AdminInput<Method>,
  deadlineMs: number,
): Promise<AdminResult<Method>> {
  const runner: Runners[Method] = RUNNERS[method];
  return runner(active, input, deadlineMs);
}
