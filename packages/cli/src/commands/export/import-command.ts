/** `caucus import`: checks its input, and then writes it, or shows what it would write. */

import { isUtf8 } from "node:buffer";
import { createReadStream, existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { CaucusError, isOfBolt, printable, SIGNATURE_BYTES } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  createProgressBar,
  defineCommand,
  ExitError,
  exitNameOf,
  type FlagsOf,
  keysText,
  optionName,
  type ProgressBar,
  print,
  printLines,
  type Sources,
  shownValue,
  systemCode,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Client } from "@caucus/client";
import {
  ACCEPT_LOSSES_OPTION,
  AS_PRINTED,
  acceptedLines,
  checkedKeys,
  FORMATS,
  FROM_CONSUL_SCHEMA,
  FROM_ETCD_SCHEMA,
  type ImportedKey,
  type Input,
  isEncodedText,
  readInput,
  refuseLosses,
  TARGET_SCHEMA,
} from "@caucus/migrate";
import { FENCE_SCHEMA, fenceOf } from "../client/fence.ts";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { keyText } from "../undo/differences.ts";
import { clusterSource } from "../undo/key-source.ts";
import { ENCRYPTION_CHECKED_OPTION } from "../undo/kubernetes-encryption.ts";
import {
  applyReview,
  CONTROLLERS_STOPPED_OPTION,
  confirmKept,
  DESTROY_OBJECTS_OPTION,
  KubernetesWrites,
} from "../undo/kubernetes-guard.ts";
import { KubernetesRoots } from "./into-kubernetes.ts";
import {
  BATCH_KEYS_MAX,
  type BatchOptions,
  batchesOf,
  type Existing,
  existsAlready,
  probeBatch,
  writeBatch,
} from "./key-batches.ts";

const FILE_DOC = "The file to read, or - for standard input.";
const SNAPSHOT = "a snapshot of etcd";
/** The options that all forms of the command have. */
const SHARED = ["acceptLosses", "dryRun", "json", "timeoutMs"];

const IMPORT_SCHEMA = {
  format: {
    type: "choice",
    choices: ["auto", ...FORMATS],
    default: "auto",
    settableBy: "flag",
    doc: "The format of the input. auto recognizes exports of Caucus, etcd and Consul by their content, and other formats by the file name.",
  },
  prefix: {
    type: "text",
    isKey: true,
    settableBy: "flag",
    doc: "Prepends this text to every key. No slash is added, so write config/ rather than config.",
  },
  literal: { ...LITERAL_PREFIX, requires: ["prefix"] },
  existing: {
    type: "choice",
    choices: ["refuse", "keep", "overwrite"],
    default: "refuse",
    settableBy: "flag",
    doc: "What to do about a key that exists already. With refuse, the import stops and exits with 11.",
  },
  controllersStopped: CONTROLLERS_STOPPED_OPTION,
  destroyObjects: DESTROY_OBJECTS_OPTION,
  encryptionChecked: ENCRYPTION_CHECKED_OPTION,
  acceptLosses: ACCEPT_LOSSES_OPTION,
  dryRun: {
    type: "flag",
    settableBy: "flag",
    doc: "Writes nothing, but prints each key, its value and what would happen to it; with --json, one object per line. For a whole store, it lists everything that does not fit, is not copied, or will differ.",
  },
  ...FENCE_SCHEMA,
  ...CLIENT_SCHEMA,
  timeoutMs: {
    ...CLIENT_SCHEMA.timeoutMs,
    doc: "How long to wait for each transaction, or for each response from etcd or Consul.",
  },
  ...FROM_ETCD_SCHEMA,
  ...FROM_CONSUL_SCHEMA,
  ...TARGET_SCHEMA,
} as const satisfies AnySchema;

type ImportFlags = FlagsOf<typeof IMPORT_SCHEMA>;

export const IMPORT_COMMAND: CliCommand = defineCommand({
  name: "import",
  otherWords: ["load"],
  summary: "imports keys from an export or from .env, JSON or YAML; migrates from etcd or Consul",
  about: [
    'Reads lines such as {"key":"a","value":"1"} (ndjson), the output of etcdctl get -w json, consul kv export or /v1/kv/?recurse, or a file of settings. Nested names are joined with /, and values are stored as they are written.',
    "The whole input is checked before anything is written, except ndjson from a pipe, which is checked as it is read.",
    `Up to ${BATCH_KEYS_MAX} keys are written at once, so others can see an import that is half done. Stop the programs that own the keys first. If the import fails, it says how far it got, and you can repeat it with --existing keep.`,
    "With --from-etcd, the command migrates a whole store instead: it makes --data-dir the first node of a new cluster, which the others join. Keys keep their revisions and versions, and leases their ids. If anything fails, the directory stays as it was, and you can try again.",
    "With --data-dir, the source can also be FILE: an etcd snapshot, gzipped or not, or the data directory of a stopped member. Users, roles and passwords are copied from either, and from a running etcd if you connect as root. The import prints the command that starts the new node.",
    "--from-consul migrates from Consul in the same way. It copies the keys with their flags, the ACLs with the secrets of their tokens, and the nodes that run no agent with their services and checks.",
    "An import that would lose data or lock users out, or whose source is written to meanwhile, lists those losses, keeps nothing, and exits with 11.",
  ],
  positionals: [{ name: "FILE", doc: FILE_DOC, optional: true }],
  schema: IMPORT_SCHEMA,
  async run(flags, context, [file], sources) {
    const isSnapshot = file !== undefined && (await isOfEtcd(file, sources));
    refuseOtherForms(flags, file, sources, isSnapshot);
    if (isSnapshot)
      return (await import("@caucus/migrate/from-etcd-file")).importEtcdFile(file, flags, context);
    if (flags.fromConsul !== undefined)
      return (await import("@caucus/migrate/from-consul")).importFromConsul(flags, context);
    if (file === undefined)
      return (await import("@caucus/migrate/from-etcd")).importFromEtcd(flags, context);
    const lock = fenceOf(flags);
    const bar = createProgressBar({ sink: context.stderr });
    try {
      const { input, keys, objects, total } = await checkedInput(file, flags, context, bar);
      bar.end();
      const { losses } = input.notes;
      if (!flags.dryRun) refuseLosses(losses, flags, "Nothing was imported");
      const client = clientOf(flags);
      await checkPrefix(client, flags.prefix ?? "", flags);
      const kubernetes = new KubernetesRoots(client);
      const inUse = await Promise.all([...objects.roots].map((root) => kubernetes.isInUse(root)));
      const review = inUse.includes(true) ? await objects.review(clusterSource(client)) : undefined;
      if (review !== undefined) applyReview(review, flags, context, "--existing keep");
      const note = (text: string): void => {
        bar.end();
        context.stderr.write(`caucus: note: ${printable(text)}\n`);
      };
      for (const line of [...acceptedLines(losses, flags), ...input.notes.lines]) note(line);
      const isUnchecked = total === undefined && !flags.dryRun;
      const allowed = isUnchecked ? kubernetes.refuseIn(keys, flags) : keys;
      const watched = input.kind === "stream" ? noticingBase64(allowed, note) : allowed;
      const { existing } = flags;
      const job = {
        keys: watched,
        total,
        bar,
        client,
        kubernetes,
        lock,
        existing,
        unit: input.unit,
      };
      await (flags.dryRun ? rehearse : write)(job, flags, context);
      refuseLosses(losses, flags, "Nothing was imported");
      const isKept = flags.dryRun || review === undefined || confirmKept(review, context);
      return isKept ? "ok" : "conditionFailed";
    } finally {
      bar.end();
    }
  },
});

/** A dump that was cut down to keys and values looks like an export whose values are base64. */
async function* noticingBase64(keys: Job["keys"], note: (text: string) => void): Job["keys"] {
  const counts = { filled: 0, encoded: 0 };
  for await (const one of keys) {
    if (one.value.length > 0) counts.filled += 1;
    if (isEncodedText(one.value.toString("latin1"))) counts.encoded += 1;
    yield one;
  }
  if (2 * counts.encoded <= counts.filled) return;
  note(
    `most values look like base64, and are not decoded. If they come from etcd or Consul, ${AS_PRINTED}`,
  );
}

/** Only a regular file is looked into: a pipe can be read only once. */
async function isOfEtcd(file: string, sources: Sources): Promise<boolean> {
  if (sources["dataDir"]?.kind === "flag" || existsSync(join(file, "member/snap/db"))) return true;
  if ((await stat(file).catch(() => undefined))?.isFile() !== true) return false;
  const head = await buffer(createReadStream(file, { end: SIGNATURE_BYTES })).catch(
    () => undefined,
  );
  return head !== undefined && isOfBolt(head);
}

/** Variables and profiles are meant for other commands too, so only flags are refused. */
function refuseOtherForms(
  flags: ImportFlags,
  file: string | undefined,
  sources: Sources,
  isSnapshot: boolean,
): void {
  const forms = {
    [isSnapshot ? SNAPSHOT : "FILE"]: file,
    "--from-etcd": flags.fromEtcd,
    "--from-consul": flags.fromConsul,
  };
  const [form, other] = Object.entries(forms).flatMap(([name, given]) =>
    given === undefined ? [] : [name],
  );
  if (form === undefined) throw new ExitError("usage", `FILE is missing: ${FILE_DOC}`);
  if (other !== undefined) throw new ExitError("usage", `${form} can't be given with ${other}`);
  for (const [field, source] of Object.entries(sources)) {
    if (source?.kind !== "flag" || SHARED.includes(field)) continue;
    const wanted = formsOf(field);
    if (wanted.includes(form)) continue;
    const when = wanted.includes("FILE")
      ? `with ${form}, which fills --data-dir for a new cluster and has options of its own for TLS`
      : `without ${wanted.join(" or ")}`;
    throw new ExitError("usage", `--${optionName(field)} has no effect ${when}`);
  }
}

function formsOf(field: string): readonly string[] {
  if (field in TARGET_SCHEMA) return ["--from-etcd", "--from-consul", SNAPSHOT];
  if (field in FROM_ETCD_SCHEMA) return ["--from-etcd"];
  return [field in FROM_CONSUL_SCHEMA ? "--from-consul" : "FILE"];
}

interface Job extends BatchOptions {
  readonly keys: AsyncIterable<ImportedKey>;
  /** Undefined for a pipe. */
  readonly total: number | undefined;
  readonly bar: ProgressBar;
  readonly client: Client;
  readonly kubernetes: KubernetesRoots;
}

interface CheckedInput extends Pick<Job, "keys" | "total"> {
  readonly input: Input;
  readonly objects: KubernetesWrites;
}

async function checkedInput(
  file: string,
  { existing, format, prefix = "" }: ImportFlags,
  { stdin }: CommandContext,
  bar: ProgressBar,
): Promise<CheckedInput> {
  const open = (): Promise<Input> =>
    readInput(file === "-" ? stdin() : chunksOf(file), file, format);
  // In lines of keys, --existing also says which of two with the same key counts.
  const keysOf = ({ keys, kind, unit }: Input): Job["keys"] =>
    checkedKeys(keys, { unit, prefix, mayRepeat: kind === "stream" && existing !== "refuse" });
  const objects = new KubernetesWrites();
  try {
    const input = await open();
    const isReadOnce = input.kind === "stream" && (file === "-" || !(await stat(file)).isFile());
    if (isReadOnce) return { input, keys: keysOf(input), objects, total: undefined };
    let total = 0;
    for await (const { key, value } of keysOf(input)) {
      objects.add(key.toString(), value, existing === "overwrite");
      if (++total % BATCH_KEYS_MAX === 0)
        bar.update(total, undefined, `checked ${keysText(total)}`);
    }
    return { input, keys: keysOf(input.kind === "whole" ? input : await open()), objects, total };
  } catch (thrown) {
    const name = file === "-" ? "standard input" : JSON.stringify(file);
    const code = systemCode(thrown);
    const problem =
      code === undefined ? `: ${CaucusError.from(thrown).message}` : ` can't be read (${code})`;
    const hint = code === "ENOENT" && file.startsWith("@") ? "; give its name without the @" : "";
    throw new ExitError("usage", name + problem + hint, thrown);
  }
}

async function* chunksOf(file: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(file);
}

async function write(job: Job, flags: ImportFlags, context: CommandContext): Promise<void> {
  // Within a session, a transaction can be sent again when the leader changes.
  const session = await job.client.session();
  const counts = { imported: 0, kept: 0 };
  let last: ImportedKey | undefined;
  try {
    for await (const batch of batchesOf(job.keys, job.kubernetes)) {
      const kept = await writeBatch(session, batch, job);
      counts.kept += kept;
      counts.imported += batch.length - kept;
      last = batch.at(-1);
      job.bar.update(
        counts.imported + counts.kept,
        job.total,
        `imported ${keysText(counts.imported)}`,
      );
    }
  } catch (thrown) {
    const { message, outcome } = CaucusError.from(thrown);
    const units = job.unit === "line" ? "lines" : "entries";
    const done =
      last === undefined
        ? "nothing was imported"
        : `only ${units} 1 to ${last.number} were imported`;
    const doubt =
      outcome === "unknown" ? `, apart from up to ${BATCH_KEYS_MAX} keys that may have been` : "";
    throw new ExitError(exitNameOf(thrown), `${message} (${done}${doubt})`, thrown);
  } finally {
    job.bar.end();
    await session.close();
  }
  const kept = counts.kept === 0 ? "" : `; kept ${keysText(counts.kept)} that existed`;
  print(context, flags, counts, `imported ${keysText(counts.imported)}${kept}`);
}

interface Planned {
  readonly action: "create" | Existing;
  readonly key: string;
  readonly keyEncoding: "utf-8" | "base64";
  readonly value: string;
  readonly encoding: "utf-8" | "base64";
  readonly flags: string | undefined;
}

/** Ends as the import would. */
async function rehearse(
  job: Job,
  flags: ImportFlags,
  { stderr, stdout }: CommandContext,
): Promise<void> {
  let count = 0;
  let refused: ImportedKey | undefined;
  async function* plan(): AsyncGenerator<Planned> {
    for await (const batch of batchesOf(job.keys)) {
      const exists = await probeBatch(job.client, batch, job);
      for (const [at, one] of batch.entries()) {
        const action = exists[at] ? job.existing : "create";
        if (action === "refuse") refused ??= one;
        if (action !== "keep") count += 1;
        const keyEncoding = isUtf8(one.key) ? "utf-8" : "base64";
        const encoding = isUtf8(one.value) ? "utf-8" : "base64";
        yield {
          action,
          key: one.key.toString(keyEncoding),
          keyEncoding,
          value: one.value.toString(encoding),
          encoding,
          flags: one.flags,
        };
      }
    }
  }
  await printLines(stdout, flags, plan(), (one) =>
    printable(
      `${one.action}  ${keyText(one)}  ${shownValue(one)}${one.flags ? `  flags ${one.flags}` : ""}`,
    ),
  );
  if (refused !== undefined) throw existsAlready(refused, job.unit);
  stderr.write(`would import ${keysText(count)}; nothing was written\n`);
}
