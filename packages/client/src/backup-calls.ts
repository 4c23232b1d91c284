import { CaucusError } from "@caucus/base";
import { type BackupView, readBackupView } from "./answers/cluster-answers.ts";
import type { CallOptions } from "./client-config.ts";
import { clock } from "./requests/clock.ts";
import { type RequestLoop, stateRequest } from "./requests/request-loop.ts";
import { abortError, Scope } from "./requests/scope.ts";

/** Twice the time after which a node that still runs gives up and says why. */
const SILENCE_MS_MAX = 60_000;
const ASK_WHY_MS = 2_000;

export interface BackupOptions extends CallOptions {
  /** `local` works without a leader, but may lack the latest writes. Default `linearizable`. */
  readonly consistency?: "linearizable" | "local";
  /** With `false`, it counts as the last download only after `confirmBackup`. A local one never counts. */
  readonly record?: boolean;
}

export interface BackupCalls {
  /**
   * The bytes of a backup, from the first node that begins one within the timeout. They arrive no
   * faster than they are taken. Throws if the node does not send all of them.
   */
  backup(options?: BackupOptions): AsyncIterable<Uint8Array>;
  /** Says that a backup with `record: false`, which was asked for `ageMs` ago, is now saved. */
  confirmBackup(ageMs: number, options?: CallOptions): Promise<void>;
  /** When the last backups were made, as far as one of the nodes knows. */
  backupStatus(options?: CallOptions): Promise<BackupView>;
}

export function backupCallsOf(loop: RequestLoop): BackupCalls {
  return {
    backup: (options = {}) => download(loop, options),
    confirmBackup: (ageMs, call) =>
      loop.run(
        stateRequest("repeatable", "POST /api/backup/confirm", () => undefined, {
          body: { age_ms: ageMs },
        }),
        call,
      ),
    backupStatus: (call) =>
      loop.run(
        { safety: "read", method: "GET", path: "/api/backup/status", read: readBackupView },
        call,
      ),
  };
}

async function* download(
  loop: RequestLoop,
  { consistency, record, ...call }: BackupOptions,
): AsyncGenerator<Uint8Array> {
  const scope = new Scope(call.signal);
  const { signal } = scope;
  const read = (body: unknown) => body as AsyncIterable<Uint8Array>;
  const request = stateRequest("read", "GET /api/backup", read, { query: { consistency, record } });
  let offset = 0;
  const cut = (why: string): CaucusError =>
    new CaucusError("unavailable", `the backup fails at offset ${offset}: ${why}`);
  const waitFor = (ms: number): void =>
    scope.endAt(clock.monotonicMs() + ms, () => cut(`the node has sent nothing for ${ms} ms`));
  try {
    const body = await loop.run({ ...request, isDownload: true }, { ...call, signal });
    waitFor(SILENCE_MS_MAX);
    for await (const bytes of body) {
      offset += bytes.length;
      waitFor(Number.POSITIVE_INFINITY);
      yield bytes;
      waitFor(SILENCE_MS_MAX);
    }
  } catch (thrown) {
    if (signal.aborted) throw abortError(signal);
    if (thrown instanceof CaucusError) throw thrown;
    throw (await refusalNow(loop, signal, offset)) ?? cut("the connection broke");
  } finally {
    scope.end();
  }
}

/** A node says why in its last frame, but a slow reader loses that with the connection. */
function refusalNow(
  loop: RequestLoop,
  signal: AbortSignal,
  offset: number,
): Promise<CaucusError | undefined> {
  const request = {
    safety: "read",
    method: "GET",
    path: "/api/auth/whoami",
    read: () => undefined,
  } as const;
  return loop.run(request, { signal, timeoutMs: ASK_WHY_MS }).catch((cause: unknown) => {
    const { code, message, reason } = CaucusError.from(cause);
    if (code !== "unauthenticated") return undefined;
    return new CaucusError(code, `the backup was cut off at offset ${offset}: ${message}`, {
      cause,
      reason,
    });
  });
}
