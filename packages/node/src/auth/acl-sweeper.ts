import { CaucusError } from "@caucus/base";
import { type AclRecord, isOrphan } from "@caucus/kv";
import type { NodeContext } from "../runtime/node-context.ts";
import type { AccessControl } from "./access-control.ts";

/** What it removes has stopped counting already, so this only decides how soon the room is free. */
const SWEEP_EVERY_MS = 60_000;
const PAGE_RECORDS = 200;
const PAUSE_MS = 5;

export interface AclSweeperParts extends Pick<NodeContext, "rest" | "signal" | "sleep"> {
  readonly access: AccessControl;
  readonly isLeader: () => boolean;
}

/**
 * N185: while this node leads, deletes the tokens of Consul that have expired, and the tokens and binding
 * rules of deleted auth methods. Resolves when the node stops.
 */
export async function sweepAcls(parts: AclSweeperParts): Promise<void> {
  const { access, isLeader, rest, signal } = parts;
  let done = { version: 0, untilMs: Number.POSITIVE_INFINITY };
  for (await rest(SWEEP_EVERY_MS); !signal.aborted; await rest(SWEEP_EVERY_MS)) {
    if (!isLeader()) continue;
    try {
      const { version } = access.auth;
      if (version !== done.version || access.deletionDateMs() >= done.untilMs)
        done = { version, untilMs: await sweep(parts) };
    } catch (thrown) {
      // A write has failed. The next round tries again.
      if (!(thrown instanceof CaucusError)) throw thrown;
    }
  }
}

/** Returns the date at which the next token expires. */
async function sweep({ access, signal, sleep }: AclSweeperParts): Promise<number> {
  let untilMs = Number.POSITIVE_INFINITY;
  await access.catchUp();
  for (let after: string | undefined = "rule/"; after !== undefined && !signal.aborted; ) {
    const [{ state }, dateMs] = [access.view(), access.deletionDateMs()];
    const page: readonly AclRecord[] = access.list("acl", after, PAGE_RECORDS);
    const ended = page.filter((record) => {
      const endMs = record.expiresAtMs || Number.POSITIVE_INFINITY;
      if (endMs > dateMs) untilMs = Math.min(untilMs, endMs);
      return endMs <= dateMs || isOrphan(state, record);
    });
    await Promise.all(
      ended.map(({ name }) =>
        access.writeAsMember({ kind: "delete-auth-record", table: "acl", name }),
      ),
    );
    after = page[PAGE_RECORDS - 1]?.name;
    await sleep(PAUSE_MS);
  }
  return untilMs;
}
