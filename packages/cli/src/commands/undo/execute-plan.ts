/** Makes the writes of a revert: ordinary transactions, so that rights, quotas, fences and watches hold. */
import { CaucusError } from "@caucus/base";
import type { Client, WriteOptions } from "@caucus/client";
import { isBatchFull } from "../export/key-batches.ts";
import type { Progress, RevertPlan } from "./revert-plan.ts";
import { operationOf, type Step } from "./revert-steps.ts";

/**
 * Kubernetes takes a revision for the change of one object. A client of its API server whose watch ends within
 * a revision resumes after it, and never learns of the other objects. These are its prefix and OpenShift's.
 */
const OF_KUBERNETES = /^\/(registry|kubernetes\.io|openshift\.io)\//;

/** The same plan always gives the same batches. */
export async function* batchesOf(plan: RevertPlan): AsyncGenerator<readonly Step[]> {
  let batch: Step[] = [];
  let bytes = 0;
  for await (const step of plan.remaining()) {
    if (step.action === "leave") continue;
    batch.push(step);
    // A key is named twice, and JSON may take six bytes for each of its own.
    bytes +=
      2 * Buffer.byteLength(JSON.stringify(step.key)) + Buffer.byteLength(step.put?.value ?? "");
    const isLast = plan.state.isOneByOne || OF_KUBERNETES.test(step.key);
    if (!isLast && !isBatchFull(batch.length, bytes)) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

/**
 * Yields after each transaction the steps whose keys have changed since the plan was made. The plan keeps
 * the session, so a transaction that was under way at an interruption counts once.
 */
export async function* executePlan(
  plan: RevertPlan,
  client: Client,
  lock: WriteOptions["lock"],
): AsyncGenerator<readonly Step[]> {
  const begin = async (): Promise<void> =>
    plan.save({ ...plan.state, session: await openSession(client) });
  let isInherited = plan.state.session !== undefined;
  if (!isInherited) await begin();
  for await (const batch of batchesOf(plan)) {
    const transaction = client.transaction({ success: batch.map(operationOf) });
    const commit = (): ReturnType<typeof transaction.commit> =>
      transaction.commit({ lock, session: plan.state.session });
    const { results } = await commit().catch(async (thrown: unknown) => {
      // The session may have expired, be another user's, or remember the refusal that ended the last run.
      if (!isInherited || TRANSIENT.test(CaucusError.from(thrown).code)) throw thrown;
      await begin();
      return commit();
    });
    isInherited = false;
    const changed = batch.filter((_, at) => results[at]?.txn?.succeeded !== true);
    const { conflicts, done, session } = plan.state;
    await plan.save({
      done: done + batch.length,
      conflicts: conflicts + changed.length,
      session: session && { id: session.id, sequence: session.sequence + 1 },
    });
    yield changed;
  }
  // A session that can't be closed expires.
  if (plan.state.session) await client.sessions.close(plan.state.session.id).catch(() => {});
}

const TRANSIENT = /^(timeout|unavailable|no_leader|overloaded|rate_limited)$/;

/** A token of Consul may write keys without the right to have sessions. The conditions still protect each key. */
async function openSession(client: Client): Promise<Progress["session"]> {
  try {
    return { id: (await client.sessions.open()).session, sequence: 1 };
  } catch (thrown) {
    if (/^(permission_denied|quota_exceeded)$/.test(CaucusError.from(thrown).code))
      return undefined;
    throw thrown;
  }
}
