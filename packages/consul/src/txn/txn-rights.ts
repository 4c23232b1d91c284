/** K144: what the rules of a token of Consul make of a transaction, before any key is read. */
import { CaucusError } from "@caucus/base";
import {
  type ConsulOperation,
  covers,
  keysOf,
  onlyReads,
  partsWithin,
  type RestrictedTxn,
  rangeOf,
  requiredPermissions,
  STATE_LEVEL,
} from "@caucus/kv";
import { may, onKeys } from "@caucus/node";
import { aclOf } from "../calls/acl-checks.ts";
import { readOptionsOf } from "../calls/reading.ts";
import type { ConsulCall, ConsulContext } from "../calls/routes.ts";
import { whileLed } from "../calls/waiting.ts";

type Readable = RestrictedTxn["readable"];

const DENIED = "Permission denied";
const DENIED_IN_PART = `${DENIED}: below state level ${STATE_LEVEL.guards}, a transaction that writes can get only a tree that its token may read whole; see caucus cluster upgrade status`;

/** The keys that the client may read; undefined unless it has a token of Consul, and gets others too. */
export async function restrictionOf(
  call: ConsulCall,
  operations: readonly ConsulOperation[],
): Promise<Readable> {
  const look = (): Readable => {
    const readable = aclOf(call)?.spelled.key.read;
    return operations.every((each) => shareOf(each, readable) === "all") ? undefined : readable;
  };
  if (look() === undefined) return undefined;
  // N100: the token may have gained a right that this member has not applied yet.
  await whileLed(call, readOptionsOf(call), (options) =>
    call.request.caller.keyValues.history(options),
  );
  return look();
}

/** How much of what an operation gets is readable. */
export function shareOf(operation: ConsulOperation, readable: Readable): "all" | "part" | "none" {
  if (readable === undefined || !operation.verb.startsWith("get")) return "all";
  const keys = keysOf(operation);
  if (covers(readable, keys)) return "all";
  return "key" in keys || partsWithin(readable, keys).length === 0 ? "none" : "part";
}

/** Whether the client may still read all that the transaction gets of its trees. */
export function mayReadTrees(call: ConsulCall, { operations, readable }: RestrictedTxn): boolean {
  if (aclOf(call) === undefined) return true;
  return operations
    .filter(({ verb }) => verb === "get-tree")
    .flatMap((each) => partsWithin(readable, rangeOf(keysOf(each))))
    .every((part) => may(call.request.caller, onKeys("read", part)));
}

/** Consul refuses each operation apart. It counts the check that a key is absent as a write. */
export async function denialOf(
  { request: { caller } }: ConsulCall,
  { config }: ConsulContext,
  { operations, readable }: RestrictedTxn,
  operation: ConsulOperation,
): Promise<string | undefined> {
  const share = shareOf(operation, readable);
  if (share !== "all" && !operations.every(onlyReads)) {
    // Beside writes, `get` is the condition that its key exists, so it can't be left out.
    if (operation.verb === "get") return DENIED;
    if (share === "part" && (config.access?.level ?? 0) < STATE_LEVEL.guards) return DENIED_IN_PART;
  }
  const demands =
    operation.verb === "check-not-exists"
      ? [onKeys("write", { key: operation.key })]
      : requiredPermissions({ kind: "consul-txn", operations: [operation] });
  if (may(caller, ...demands)) return undefined;
  return await caller.require(demands).then(
    () => undefined,
    (thrown: unknown) =>
      CaucusError.from(thrown).code === "permission_denied" ? DENIED : Promise.reject(thrown),
  );
}
