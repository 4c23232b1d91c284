/** The service Maintenance: status, alarms, hashes, backups, and handing over leadership. */

import { createHash } from "node:crypto";
import { freemem } from "node:os";
import type { StateReader } from "@caucus/kv";
import { HASH_HISTORY, Readers } from "@caucus/node";
import { type Access, openBackup } from "@caucus/server";
import { type Header, shortId } from "../calls/member-view.ts";
import { answerStream, type CallContext, type Method, plain, unary } from "../calls/method.ts";
import { etcdError, Status } from "../calls/status.ts";
import {
  type AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  Maintenance,
} from "../generated/rpc_pb.ts";
import { clusterVersion } from "../options.ts";
import { alarmsOf } from "./health.ts";
import { positive } from "./keys.ts";
import type { ServiceParts } from "./service-parts.ts";

const BLOB_BYTES: number = 128 * 1_024;
/** `etcdctl` takes a file for complete if it has whole blocks of this size, and then their SHA-256. */
const BLOCK_BYTES = 512;
/** `etcdctl endpoint status` divides by the size, which in etcd is never below one page. */
const SIZE_BYTES_MIN = 4_096;

export function maintenanceMethods(parts: ServiceParts): Method[] {
  const { config, member, server } = parts;
  const { alarm, defragment, hash, hashKV, moveLeader, snapshot, status } = Maintenance.method;
  const at = (name: string, access: Access = "cluster:operate") =>
    plain(access, `maintenance/${name}`);
  return [
    unary(status, at("status", "credential"), async () => {
      const { metrics } = server.config;
      const dbSize = BigInt(Math.max((await metrics?.diskBytes()) ?? 0, SIZE_BYTES_MIN));
      // A member without a disk keeps its keys in memory.
      const freeBytes = metrics?.counts().disk?.free.bytes ?? Infinity;
      const spareBytes = Number.isFinite(freeBytes)
        ? Math.max(0, Math.floor(freeBytes))
        : freemem();
      const { appliedIndex, commitIndex, key, leader, revision, role, term } = member.status();
      const errors = alarmsOf(parts).map((name) => `memberID:${shortId(key)} alarm:${name} `);
      return {
        header: member.header(revision),
        version: config.version,
        storageVersion: clusterVersion(config),
        dbSize,
        dbSizeInUse: dbSize,
        dbSizeQuota: dbSize + BigInt(spareBytes),
        downgradeInfo: { enabled: false },
        isLearner: role === "learner",
        leader: leader === undefined ? 0n : shortId(leader.key),
        raftIndex: BigInt(commitIndex),
        raftAppliedIndex: BigInt(appliedIndex),
        raftTerm: BigInt(term),
        errors: leader === undefined ? [etcdError("no leader").message, ...errors] : errors,
      };
    }),
    unary(alarm, at("alarm", "credential"), async (request) => ({
      header: member.header(),
      alarms: answerAlarm(parts, request),
    })),
    unary(defragment, at("defragment"), async () => ({
      header: member.header(),
    })),
    unary(hash, at("hash"), (_request, call) => hashHistory(parts, undefined, call)),
    unary(hashKV, at("hashkv"), ({ revision }, call) =>
      hashHistory(parts, positive(revision), call),
    ),
    answerStream(snapshot, at("snapshot", "backup"), (_request, call) => blobs(parts, call)),
    unary(moveLeader, at("transfer-leadership"), async ({ targetID }) => {
      const { peers, role } = member.status();
      if (role !== "leader") throw etcdError("not leader");
      const target = peers.find((peer) => shortId(peer.member.key) === targetID);
      if (target?.role !== "voter") throw etcdError("bad leader transferee");
      if (!target.isSelf) await server.service.transferLeadership(target.member.label);
      return { header: member.header() };
    }),
  ];
}

function answerAlarm(
  parts: ServiceParts,
  { action, alarm, memberID }: AlarmRequest,
): { memberID: bigint; alarm: AlarmType }[] {
  const own = shortId(parts.member.status().key);
  const alarms = alarmsOf(parts)
    .map((name) => ({ memberID: own, alarm: AlarmType[name] }))
    .filter((each) => alarm === AlarmType.NONE || alarm === each.alarm);
  if (action === AlarmRequest_AlarmAction.GET) return alarms;
  const why =
    "caucus: an alarm lasts exactly as long as its cause; `caucus doctor` says what to do";
  if (action !== AlarmRequest_AlarmAction.DEACTIVATE) throw new Status("unimplemented", why);
  if (alarms.length > 0 && memberID === own) throw new Status("failedPrecondition", why);
  return [];
}

/** Hashes all that can be read up to `revision`. Members can compare it; it is not the hash of etcd. */
async function hashHistory(
  { member, server }: ServiceParts,
  revision: number | undefined,
  { caller, context }: CallContext,
): Promise<{ header: Header; hash: number; compactRevision: bigint; hashRevision: bigint }> {
  const now = await caller.keyValues.completeHistory({
    consistency: "local",
    context,
    ...(revision && { revision }),
  });
  const span = { oldest: now.oldestRevision, latest: revision ?? now.revision };
  if (span.latest < span.oldest) throw etcdError("mvcc: required revision has been compacted");
  if (span.latest > now.revision) throw etcdError("mvcc: required revision is a future revision");
  const view = await server.service.openView({ from: new Uint8Array(0), to: undefined });
  const reader: StateReader = {
    get: (key, text) => view.read(span.oldest, (state) => state.get(key, text)),
    getMany: (keys, texts) =>
      view.read(
        span.oldest,
        (state) => state.getMany?.(keys, texts) ?? keys.map((key) => state.get(key)),
      ),
    scan: (range) => view.read(span.oldest, (state) => state.scan(range)),
  };
  try {
    const readers = view.readers ?? new Readers(server.config.slices);
    const hash = await readers.run(HASH_HISTORY, span, {
      state: reader,
      revision: span.latest,
      check: () => context.check(),
    });
    const compactRevision = span.oldest > 1 ? BigInt(span.oldest) : -1n;
    const header = member.header(now.revision);
    return { header, hash, compactRevision, hashRevision: BigInt(span.latest) };
  } finally {
    view.close();
  }
}

/** A backup of Caucus, in the wrapping that `etcdctl snapshot save` insists on. */
async function* blobs(
  { config, server }: ServiceParts,
  { context, options }: CallContext,
): AsyncGenerator<{ blob: Uint8Array; version?: string }> {
  const backup = await openBackup(context, server.config, { timeoutMs: options.timeoutMs });
  const hash = createHash("sha256");
  const version = clusterVersion(config);
  let size = 0;
  for await (const bytes of backup.bytes) {
    hash.update(bytes);
    size += bytes.length;
    for (let at = 0; at < bytes.length; at += BLOB_BYTES)
      yield { blob: bytes.subarray(at, at + BLOB_BYTES), version };
  }
  const padding = new Uint8Array((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
  if (padding.length > 0) yield { blob: padding, version };
  yield { blob: hash.update(padding).digest(), version };
  // The backup is good even if the cluster can't take note of it.
  const downloadedAtMs = backup.manifest.createdAtMs;
  await server.config.backups?.changeStatus(() => ({ downloadedAtMs })).catch(() => {});
}
