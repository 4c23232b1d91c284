/** `caucus import`: writes lines of keys through ordinary transactions, so rights and quotas hold. */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import type { TxnBody, TxnConditionBody, TxnOperationBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { type Keys, VALUE_BYTES_MAX } from "@caucus/client";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "../client/client-schema.ts";
import { print } from "../client/output.ts";
import { type CliCommand, defineCommand } from "../command/command.ts";
import { ExitError, exitNameOf, systemCode } from "../command/exit-codes.ts";
import { type KeyLine, keysText, readKeyLines } from "./key-lines.ts";

/** A key takes up to three of the 1,024 conditions and operations of a transaction. */
const BATCH_KEYS_MAX = 250;

interface ImportFlags extends ClientFlags {
  readonly existing: "refuse" | "keep" | "overwrite";
}

export const IMPORT_COMMAND: CliCommand = defineCommand<ImportFlags>({
  name: "import",
  otherWords: ["load"],
  summary: "writes the keys that caucus export has printed",
  about: [
    'Writes keys from lines such as {"key":"a","value":"1"}. A file is checked to its end before anything is written; a pipe is checked as it is read.',
    `Up to ${BATCH_KEYS_MAX} keys are written at once, so others can see an import that is half done. If it fails, it says how far it came, and can be repeated with --existing keep.`,
  ],
  positionals: [{ name: "FILE", doc: "The file to read, or - for standard input." }],
  schema: {
    existing: {
      type: "choice",
      choices: ["refuse", "keep", "overwrite"],
      default: "refuse",
      settableBy: "flag",
      doc: "What to do about a key that exists already. With refuse, the import stops and exits with 11.",
    },
    ...CLIENT_SCHEMA,
    timeoutMs: { ...CLIENT_SCHEMA.timeoutMs, doc: "How long to wait for each transaction." },
  },
  async run(flags, context, [file = ""]) {
    if (file !== "-") await checkFile(file);
    const lines = readKeyLines(file === "-" ? context.stdin() : chunksOf(file));
    // Within a session, a transaction can be sent again when the leader changes.
    const session = await clientOf(flags).session();
    const counts = { imported: 0, kept: 0 };
    let doneLine = 0;
    try {
      for await (const batch of batchesOf(lines)) {
        const kept = await writeBatch(session, batch, flags.existing);
        counts.kept += kept;
        counts.imported += batch.length - kept;
        doneLine = batch.at(-1)?.number ?? doneLine;
      }
    } catch (thrown) {
      throw stoppedAfter(doneLine, thrown);
    } finally {
      await session.close();
    }
    const kept = counts.kept === 0 ? "" : `; kept ${keysText(counts.kept)} that existed`;
    print(context, flags, counts, `imported ${keysText(counts.imported)}${kept}`);
    return "ok";
  },
});

function stoppedAfter(line: number, thrown: unknown): ExitError {
  const { message, outcome } = CaucusError.from(thrown);
  const done = line === 0 ? "nothing was imported" : `only lines 1 to ${line} were imported`;
  const doubt =
    outcome === "unknown" ? `, apart from up to ${BATCH_KEYS_MAX} keys that may have been` : "";
  return new ExitError(exitNameOf(thrown), `${message} (${done}${doubt})`, thrown);
}

async function checkFile(file: string): Promise<void> {
  const found = await stat(file).catch(() => undefined);
  const isReadOnce = found !== undefined && !found.isFile() && !found.isDirectory();
  if (!isReadOnce) for await (const _ of readKeyLines(chunksOf(file)));
}

async function* chunksOf(file: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(file);
  } catch (thrown) {
    throw new ExitError("usage", `${JSON.stringify(file)} can't be read (${systemCode(thrown)})`);
  }
}

/** No batch has a key twice, which a transaction would refuse. */
async function* batchesOf(lines: AsyncIterable<KeyLine>): AsyncGenerator<readonly KeyLine[]> {
  const batch = new Map<string, KeyLine>();
  let bytes = 0;
  for await (const line of lines) {
    const name = line.key.toString("latin1");
    if (batch.size === BATCH_KEYS_MAX || bytes >= VALUE_BYTES_MAX / 2 || batch.has(name)) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(name, line);
    bytes += line.key.length + line.value.length;
  }
  if (batch.size > 0) yield [...batch.values()];
}

/** Returns how many keys were kept as they are. */
async function writeBatch(
  keys: Keys,
  batch: readonly KeyLine[],
  existing: ImportFlags["existing"],
): Promise<number> {
  const { results, succeeded } = await keys.transaction(transactionOf(batch, existing)).commit();
  if (succeeded) return results.filter(({ txn }) => txn?.succeeded === false).length;
  const line = batch[results.findIndex(({ count }) => count > 0)];
  const which =
    line === undefined
      ? "a key"
      : `line ${line.number}: the key ${JSON.stringify(line.key.toString())}`;
  throw new ExitError(
    "conditionFailed",
    `${which} exists already; use --existing keep or --existing overwrite`,
  );
}

function transactionOf(batch: readonly KeyLine[], existing: ImportFlags["existing"]): TxnBody {
  const keyOf = ({ key }: KeyLine) =>
    ({ key: key.toString("base64"), key_encoding: "base64" }) as const;
  const isNew = (line: KeyLine): TxnConditionBody => ({ ...keyOf(line), exists: false });
  const put = (line: KeyLine): TxnOperationBody => ({
    op: "put",
    ...keyOf(line),
    value: line.value.toString("base64"),
    encoding: "base64",
  });
  switch (existing) {
    case "overwrite":
      return { success: batch.map(put) };
    case "keep":
      return {
        success: batch.map((line) => ({
          op: "txn",
          txn: { conditions: [isNew(line)], success: [put(line)] },
        })),
      };
    case "refuse":
      return {
        conditions: batch.map(isNew),
        success: batch.map(put),
        failure: batch.map((line) => ({ op: "get", ...keyOf(line), returns: "count" })),
      };
  }
}
