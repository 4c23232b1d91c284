/** Makes the writes of a revert: ordinary transactions, so that rights, quotas, fences and watches hold. */
import { CaucusError } from "@caucus/base";
import type { Client, WriteOptions } from "@caucus/client";
import { isBatchFull } from "../export/key-batches.ts";
import { entriesOf, paired } from "./differences.ts";
import type { KeySource, Pages, Selection } from "./key-source.ts";
import type { Progress, RevertPlan } from "./revert-plan.ts";
import { hasValue, operationOf, rootOfStep, type Step } from "./revert-steps.ts";

/** The same plan always gives the same batches. Each object of Kubernetes has one of its own. */
export async function* batchesOf(plan: RevertPlan): AsyncGenerator<readonly Step[]> {
  let batch: Step[] = [];
  let bytes = 0;
  for await (const step of plan.remaining()) {
    if (step.action === "leave") continue;
    batch.push(step);
    // A key is named twice, and JSON may take six bytes for each of its own.
    bytes +=
      2 * Buffer.byteLength(JSON.stringify(step.key)) + Buffer.byteLength(step.put?.value ?? "");
    const isLast = plan.state.isOneByOne || rootOfStep(step) !== undefined;
    if (!isLast && !isBatchFull(batch.length, bytes)) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

/**
 * Yields after each transaction. The plan keeps the session, so a transaction that was under way at an
 * interruption counts once.
 */
export async function* executePlan(
  plan: RevertPlan,
  client: Client,
  lock: WriteOptions["lock"],
): AsyncGenerator<void> {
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
    yield;
  }
  // A session that can't be closed expires.
  if (plan.state.session) await client.sessions.close(plan.state.session.id).catch(() => {});
}

/** The steps whose keys don't have now what the plan wanted to write. */
export async function* unmetSteps(
  plan: RevertPlan,
  present: KeySource,
  selections: readonly Selection[],
): AsyncGenerator<Step> {
  async function* pages(): Pages {
    for (const selection of selections)
      yield* present.pages(selection, await present.latest(selection));
  }
  for await (const [step, entry] of paired(plan.steps(), entriesOf(pages()))) {
    if (step === undefined || step.action === "leave") continue;
    if (!hasValue(entry, step.put) || entry?.lease !== undefined) yield step;
  }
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
