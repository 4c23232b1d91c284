/** `caucus export`: the keys of a prefix at one revision, without those that would not last. */
import { CaucusError } from "@caucus/base";
import type { ListEntry } from "@caucus/client";
import { type ByteSink, type CliCommand, defineCommand } from "../../framework/command/command.ts";
import { ExitError, isDiskFull, systemCode } from "../../framework/command/exit-codes.ts";
import { createProgressBar } from "../../framework/progress-bar.ts";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "../client/client-schema.ts";
import { keysText, lineOf } from "./key-lines.ts";

const PAGE_KEYS = 1_000;

interface ExportFlags extends ClientFlags {
  readonly prefix: string | undefined;
  readonly revision: number | undefined;
}

export const EXPORT_COMMAND: CliCommand = defineCommand<ExportFlags>({
  name: "export",
  otherWords: ["dump"],
  summary: "prints the keys of a prefix as NDJSON, for caucus import",
  about: [
    "Prints keys with their values and flags as they were at one revision, one JSON object per line. Keys with a lease, such as those of locks, and keys that a session of Consul will delete, are left out: their copies would never expire.",
    "This is no backup: it has neither history nor users nor checksums. It is complete only if the command exits with 0.",
  ],
  schema: {
    prefix: {
      type: "text",
      isKey: true,
      settableBy: "flag",
      defaultText: "all keys",
      doc: "Only keys that start with this text.",
    },
    revision: {
      type: "integer",
      settableBy: "flag",
      defaultText: "the latest",
      doc: "Exports the state of this revision.",
    },
    ...CLIENT_SCHEMA,
    json: { type: "flag", doc: "Changes nothing: the output is always JSON." },
    timeoutMs: { ...CLIENT_SCHEMA.timeoutMs, doc: "How long to wait for each page of keys." },
  },
  async run(flags, { stderr, stdout }) {
    const client = clientOf(flags);
    const counts = { exported: 0, leased: 0 };
    const lasts = lastingOf(client);
    let { revision } = flags;
    let last: ListEntry | undefined;
    const bar = createProgressBar({ sink: stderr });
    try {
      do {
        const from = { revision, after: last?.key, afterEncoding: last?.keyEncoding };
        const page = await client.list(flags.prefix ?? "", { ...from, limit: PAGE_KEYS });
        const lines: string[] = [];
        for (const entry of page.entries) if (await lasts(entry)) lines.push(lineOf(entry));
        await writeWhole(stdout, lines.join(""));
        counts.exported += lines.length;
        counts.leased += page.entries.length - lines.length;
        revision ??= page.revision;
        last = page.more ? page.entries.at(-1) : undefined;
        // On a terminal, the keys themselves show that it goes on.
        if (stdout.isTTY !== true)
          bar.update(counts.exported, undefined, `exported ${keysText(counts.exported)}`);
      } while (last !== undefined);
    } finally {
      bar.end();
    }
    const leftOut = counts.leased === 0 ? "" : `; left out ${keysText(counts.leased)} with a lease`;
    stderr.write(`exported ${keysText(counts.exported)} at revision ${revision}${leftOut}\n`);
    return "ok";
  },
});

/** When a disk fills up, Node.js reports no error for the write that is cut, only for the next one. */
async function writeWhole(stdout: ByteSink, text: string): Promise<void> {
  for (const part of [text.slice(0, -1), text.slice(-1)]) {
    const failure = await new Promise((resolve) => stdout.write(part, resolve));
    if (failure)
      throw new ExitError(
        isDiskFull(failure) ? "diskFull" : "failure",
        `the export can't be written (${systemCode(failure)})`,
      );
  }
}

/** A session that has ended since the revision, or that the client may not see, may be one that deletes its keys. */
function lastingOf({
  leases,
}: ReturnType<typeof clientOf>): (entry: ListEntry) => boolean | Promise<boolean> {
  const releases = new Map<string, Promise<boolean>>();
  const ask = (holder: string): Promise<boolean> =>
    leases.show(String(BigInt(`0x${holder.replaceAll("-", "").slice(0, 16)}`)), { limit: 1 }).then(
      ({ consulSession }) => consulSession?.behavior === "release",
      (thrown: unknown) =>
        /^(not_found|permission_denied)$/.test(CaucusError.from(thrown).code)
          ? false
          : Promise.reject(thrown),
    );
  return ({ holder, lease }) => {
    if (holder === undefined || lease !== undefined) return lease === undefined;
    if (!releases.has(holder)) releases.set(holder, ask(holder));
    return releases.get(holder) ?? false;
  };
}
