/** Downloads a backup, which counts in the cluster only once its command has saved it. */

import { CaucusError } from "@caucus/base";
import { type CommandContext, createProgressBar, withProgress } from "@caucus/cli-base";
import { CLIENT_SCHEMA, type ClientFlags } from "@caucus/cli-base/client";
import type { BackupOptions, Client } from "@caucus/client";

/** More than the longest deletion in docs/design/deletions.md. */
const APPLYING_WAIT_MS = 300_000;
/** Once the wait has begun, it outlasts so long a time without a leader. */
const ELECTION_WAIT_MS = 30_000;

/** A node that is ready has a leader. If its backup does not begin, it is still applying earlier writes. */
async function* onceApplied(
  client: Client,
  flags: ClientFlags,
  options: BackupOptions,
  onWait: () => void,
): AsyncGenerator<Uint8Array> {
  const waitMs = flags.timeoutMs === CLIENT_SCHEMA.timeoutMs.default ? APPLYING_WAIT_MS : 0;
  const endMs = performance.now() + waitMs;
  let readyAtMs = Number.NEGATIVE_INFINITY;
  for (let attempt = 1; ; attempt++) {
    try {
      return yield* client.backup(options);
    } catch (thrown) {
      const { code } = CaucusError.from(thrown);
      // These two errors always come before the first byte.
      if (code !== "timeout" && code !== "no_leader") throw thrown;
      if (performance.now() >= endMs) throw withAdvice(thrown, options);
      const nodes = flags.endpoint.map((endpoint) =>
        client.health(endpoint).catch(() => undefined),
      );
      if ((await Promise.all(nodes)).some((node) => node?.ready)) readyAtMs = performance.now();
      if (performance.now() - readyAtMs > ELECTION_WAIT_MS) throw withAdvice(thrown, options);
      if (attempt === 1) onWait();
    }
  }
}

/** A node that waits for a leader looks like one that is down. */
function withAdvice(thrown: unknown, { consistency }: BackupOptions): unknown {
  if (consistency === "local") return thrown;
  const { code, message } = CaucusError.from(thrown);
  const delay = code === "timeout" ? " A large deletion delays a backup until it ends." : "";
  const advice = "Without a leader, caucus backup --local saves what one node has";
  return new CaucusError(code, `${message}.${delay} ${advice}`);
}

export interface BackupDownload {
  bytes(signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** Call this once the result is in place. It only warns if it fails, because that result is good. */
  confirm(): Promise<void>;
}

/** On a terminal, `verb` says how many bytes have come. */
export function backupDownload(
  client: Client,
  flags: ClientFlags & { readonly local?: boolean },
  { stderr }: CommandContext,
  verb: string,
): BackupDownload {
  const onWait = (): void =>
    void stderr.write(
      "the backup has not begun yet; waiting for the cluster, which may be slow, or still applying earlier writes\n",
    );
  /** When the download that is still to be confirmed was asked for. */
  let askedAtMs: number | undefined;
  async function* download(options: BackupOptions): AsyncGenerator<Uint8Array> {
    const ask = (more: BackupOptions): AsyncGenerator<Uint8Array> =>
      onceApplied(client, flags, { ...options, ...more }, onWait);
    if (flags.local) return yield* ask({ consistency: "local" });
    askedAtMs = performance.now();
    yield* ask({ record: false });
  }
  return {
    bytes: (signal) =>
      withProgress(download(signal ? { signal } : {}), createProgressBar({ sink: stderr }), verb),
    async confirm() {
      if (askedAtMs === undefined) return;
      await client.confirmBackup(Math.ceil(performance.now() - askedAtMs)).catch((thrown) => {
        const { message } = CaucusError.from(thrown);
        stderr.write(`the backup is saved, but caucus backup status may not show it: ${message}\n`);
      });
    },
  };
}
