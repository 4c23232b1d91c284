/** Locks and elections. Their keys are those that the clients of etcd make by themselves. */
import { CaucusError } from "@caucus/base";
import {
  type ClaimResult,
  claimKey,
  claimRange,
  compareBytes,
  type KeyRange,
  rangeOf,
  toLock,
} from "@caucus/kv";
import { type Caller, deleteKeys, may, onKeys, type RevisionMessage } from "@caucus/node";
import type { Header } from "../calls/member-view.ts";
import {
  answerStream,
  type CallContext,
  type Method,
  namedKey,
  plain,
  unary,
  write,
} from "../calls/method.ts";
import { etcdError, Status } from "../calls/status.ts";
import { Election, type LeaderKey } from "../generated/election_pb.ts";
import { Lock } from "../generated/lock_pb.ts";
import { idOf, type KeyValueInit, keyValueOf, leaseOf, numberOf } from "./keys.ts";
import { grant } from "./leases.ts";
import type { ServiceParts } from "./service-parts.ts";

/** The lease of a request that names none. Nobody renews it once the lock is held. */
const DEFAULT_TTL_MS = 60_000;

const NOTHING: Uint8Array = new Uint8Array(0);
const SLASH = 0x2f;
const waiting = (path: string) => ({ ...write(path), kind: "wait", keyOf: namedKey }) as const;
const reading = (path: string) => ({ ...plain("credential", path), keyOf: namedKey });

export function lockMethods(parts: ServiceParts): Method[] {
  const { member } = parts;
  return [
    unary(Lock.method.lock, waiting("lock/lock"), async (request, call) => {
      const { key, revision } = await acquire(parts, { ...request, value: NOTHING }, call);
      return { header: member.header(revision), key };
    }),
    unary(
      Lock.method.unlock,
      { ...write("lock/unlock"), keyOf: namedKey },
      async ({ key }, call) => {
        const { caller, options } = call;
        if (key.length === 0) throw etcdError("key is not provided");
        if (!mayDelete(caller, key)) return { header: member.header(await release(key, call)) };
        const { result } = await caller.keyValues.write({ kind: "delete", key }, options);
        return { header: member.header(result.revision) };
      },
    ),
  ];
}

export function electionMethods(parts: ServiceParts): Method[] {
  const { member } = parts;
  const { campaign, leader, observe, proclaim, resign } = Election.method;
  return [
    unary(campaign, waiting("election/campaign"), async (request, call) => {
      const { name, value } = request;
      const { attempt, key, lease, revision, token } = await acquire(parts, request, call);
      // A lease that had a claim already has kept its value.
      const kept =
        attempt > 1 ? (await call.caller.keyValues.get(key, call.options)).record : undefined;
      const isOld = kept !== undefined && compareBytes(kept.value, value) !== 0;
      const header = member.header(isOld ? await announce(name, token, value, call) : revision);
      return { header, leader: { name, key, rev: BigInt(token), lease: idOf(lease) } };
    }),
    unary(proclaim, write("election/proclaim"), async (request, call) => {
      const { name, rev } = leaderOf(request);
      return { header: member.header(await announce(name, numberOf(rev), request.value, call)) };
    }),
    unary(leader, reading("election/leader"), async ({ name }, { caller, options }) => {
      const { holder, revision } = await caller.keyValues.getLock(name, options);
      if (holder === undefined) throw new Status("failedPrecondition", "election: no leader");
      return { header: member.header(revision), kv: keyValueOf(holder) };
    }),
    answerStream(observe, { ...reading("election/observe"), kind: "stream" }, ({ name }, call) =>
      leaders(parts, name, call),
    ),
    unary(resign, write("election/resign"), async (request, call) => {
      const { key, rev } = leaderOf(request);
      const keys = { key };
      const operand = Math.max(0, numberOf(rev));
      if (!mayDelete(call.caller, key))
        return { header: member.header(await release(key, call, operand)) };
      const conditions = [{ keys, field: "createRevision", comparison: "equal", operand }] as const;
      const { revision } = await deleteKeys(
        call.caller.keyValues,
        { keys, conditions },
        call.options,
      );
      return { header: member.header(revision) };
    }),
  ];
}

async function acquire(
  { server }: ServiceParts,
  request: { readonly name: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
  call: CallContext,
): Promise<ClaimResult & { readonly key: Uint8Array; readonly lease: bigint }> {
  const { name: lock, value } = request;
  const lease = leaseOf(request.lease) || (await grant(0n, DEFAULT_TTL_MS, call)).lease;
  const claim = await server.locks.acquire({
    caller: call.caller,
    command: { kind: "acquire-lock", lock, lease, value, mayWait: true },
    timeoutMs: call.options.timeoutMs,
    gone: call.context.signal,
    queued: () => {},
  });
  return { ...claim, key: claimKey(lock, lease), lease };
}

function mayDelete(caller: Caller, key: Uint8Array): boolean {
  return may(caller, onKeys("delete", { key }));
}

/**
 * Gives up the caller's own claim with the right `lock` alone. Resolves with the revision. As with a
 * deletion, it is no error if the claim is gone, or has another token than `token`.
 */
async function release(key: Uint8Array, call: CallContext, token?: number): Promise<number> {
  const { caller, options } = call;
  const lock = key.subarray(0, Math.max(0, key.lastIndexOf(SLASH)));
  await caller.require(lock.length === 0 ? [onKeys("delete", { key })] : toLock(lock));
  const { record, revision } = await caller.keyValues.get(key, options);
  if (record === undefined || (token ?? record.createRevision) !== record.createRevision)
    return revision;
  const { createRevision, lease } = record;
  const isClaim = lease !== 0n && compareBytes(key, claimKey(lock, lease)) === 0;
  try {
    const command = isClaim
      ? ({ kind: "release-lock", lock, lease, token: createRevision } as const)
      : ({ kind: "delete", key } as const);
    return (await caller.keyValues.write(command, options)).result.revision;
  } catch (thrown) {
    const isGone = ["not_found", "conflict", "lock_lost"].includes(CaucusError.from(thrown).code);
    if (isGone) return revision;
    throw thrown;
  }
}

function leaderOf({ leader }: { readonly leader?: LeaderKey | undefined }): LeaderKey {
  if (leader !== undefined) return leader;
  throw new Status("invalidArgument", '"leader" field must be provided');
}

/** Resolves with the revision that has the new value. */
async function announce(
  lock: Uint8Array,
  token: number,
  value: Uint8Array,
  { caller, options }: CallContext,
): Promise<number> {
  const notLeader = new Status("failedPrecondition", "election: not leader");
  if (token < 1) throw notLeader;
  try {
    const command = { kind: "proclaim", lock, token, value } as const;
    return (await caller.keyValues.write(command, options)).result.revision;
  } catch (thrown) {
    throw CaucusError.from(thrown).code === "lock_lost" ? notLeader : thrown;
  }
}

/** Each leader, and each of its values. */
async function* leaders(
  { member }: ServiceParts,
  name: Uint8Array,
  call: CallContext,
): AsyncGenerator<{ header: Header; kv: KeyValueInit }> {
  const closed = call.context.signal;
  while (!closed.aborted) {
    let { holder, revision } = await call.caller.keyValues.getLock(name, call.options);
    if (holder === undefined) await nextChange(claimRange(name), revision, call, closed);
    while (holder !== undefined) {
      yield { header: member.header(revision), kv: keyValueOf(holder) };
      const change = await nextChange(rangeOf({ key: holder.key }), revision, call, closed);
      const { key = NOTHING, record = undefined } = change?.events[0] ?? {};
      holder = record && { key, record };
      revision = change?.revision ?? revision;
    }
  }
}

/** Undefined if the call has ended, or if what came after `revision` is compacted. */
async function nextChange(
  range: KeyRange,
  revision: number,
  { caller }: CallContext,
  closed: AbortSignal,
): Promise<RevisionMessage | undefined> {
  await caller.require([onKeys("read", range)]);
  if (closed.aborted) return undefined;
  let stop = (): void => {};
  const change = new Promise<RevisionMessage | undefined>((resolve, reject) => {
    const watch = caller.keyValues.watch(
      { range, revision: revision + 1 },
      {
        tell(message) {
          if (message.kind !== "events") return "ready";
          resolve(message);
          return "full";
        },
        end: (reason) => (reason.kind === "failed" ? reject(reason.error) : resolve(undefined)),
      },
    );
    stop = () => {
      closed.removeEventListener("abort", stop);
      watch.close();
      resolve(undefined);
    };
    closed.addEventListener("abort", stop);
  });
  return change.finally(stop);
}
