/** Opens the audit log of a member, and keeps its head in the cluster. */

import { dirname } from "node:path";
import { CaucusError, type Logger } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { makeDirectory } from "@caucus/base/private-files";
import type { RunningNode } from "@caucus/node";
import {
  AuditLog,
  formatKeyId,
  HeadKeeper,
  type KeptHead,
  type NodeSecurity,
} from "@caucus/security";
import type { AuditSettings } from "./options/audit-schema.ts";

/** Short, because a node that stops together with the others finds no leader. */
const BRIEFLY = { timeoutMs: 1_500 } as const;

export interface RunningAudit {
  readonly log: AuditLog;
  readonly isRequired: boolean;
  /** Call this after the last request, and before the node stops. Only the first call counts. */
  close(): Promise<void>;
}

/** Rejects with CaucusError `invalid_argument`. */
export async function startAudit(
  { isRequired, ...options }: AuditSettings,
  { access, service }: RunningNode,
  security: NodeSecurity,
  logger: Logger,
): Promise<RunningAudit> {
  const { key: name, label } = service.status();
  const known = (): KeptHead | undefined => {
    const record = access.read("audit-head", name);
    return (
      record && { seq: record.sequence, hash: record.hash, prunedThrough: record.prunedThrough }
    );
  };
  try {
    await makeDirectory(dirname(options.file));
  } catch (cause) {
    const message = `can't use the audit log ${options.file}: ${CaucusError.from(cause).message}`;
    throw new CaucusError("invalid_argument", withDenial(message, cause));
  }
  const writer = { node: label, member: name };
  const log = await AuditLog.open({ ...options, writer, head: known(), logger });
  const store = {
    read: () => service.history(BRIEFLY).then(known),
    write: ({ hash, prunedThrough, seq: sequence }: KeptHead) =>
      service.write(
        {
          kind: "put-auth-record",
          record: { kind: "audit-head", name, prunedThrough, sequence, hash },
        },
        { ...BRIEFLY, principal: { kind: "member" } },
      ),
  };
  const keeper = new HeadKeeper(log, store, logger);
  const unsubscribe = recordSecrets(log, security);
  let closed: Promise<void> | undefined;
  return {
    log,
    isRequired,
    close() {
      unsubscribe();
      closed ??= log.close().then(() => keeper.stop());
      return closed;
    },
  };
}

/** Records the mode and the ids of the secrets: now, and whenever they change. */
function recordSecrets(log: AuditLog, security: NodeSecurity): () => void {
  let recorded = "";
  const look = (): void => {
    const now = {
      mode: security.mode,
      key_ids: security.ring.map(({ keyId }) => formatKeyId(keyId)),
    };
    if (JSON.stringify(now) === recorded) return;
    recorded = JSON.stringify(now);
    log.record("admin", { action: "secrets.use", outcome: "allowed", ...now });
  };
  look();
  return security.onChange(look);
}
