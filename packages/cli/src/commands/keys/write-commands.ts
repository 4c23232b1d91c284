/** The commands of `caucus kv` that change keys. */

import { existsSync, statSync } from "node:fs";
import type { WriteBody } from "@caucus/api";
import { CaucusError, decodeText, printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  defineCommand,
  ExitError,
  type ExitName,
  type FlagsOf,
  jsonText,
  print,
  shownValue,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type {
  BranchResult,
  Client,
  Keys,
  PutOptions,
  Transport,
  WriteOptions,
  WriteReceipt,
} from "@caucus/client";
import { givenValue, KEY, missingKey } from "../client/arguments.ts";
import { FENCE_SCHEMA, fenceOf } from "../client/fence.ts";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { ttlArgument, withLease } from "../locks/lease-arguments.ts";
import { keyText } from "../undo/differences.ts";
import { type DeletedKeys, deleteInPieces } from "./delete-in-pieces.ts";

/**
 * Sends a client's writes as `PUT /api/kv?ttl_ms=`, the one route that grants a lease and writes the
 * key in a single step. With two steps, each write would leave a lease behind, and a repetition
 * within a session would grant another. Failover, sessions and errors stay those of the client.
 */
function withExpiringWrites(transport: Transport, ttlMs: number): Transport {
  return {
    subscribe: (...given) => transport.subscribe(...given),
    send(request) {
      const url = new URL(request.url);
      if (url.pathname !== "/api/write") return transport.send(request);
      const { encoding = "utf-8", key, value }: WriteBody = JSON.parse(request.body ?? "");
      url.pathname = "/api/kv/";
      url.searchParams.set("key", key);
      url.searchParams.set("ttl_ms", `${ttlMs}`);
      return transport.send({
        ...request,
        method: "PUT",
        url: url.href,
        headers: { ...request.headers, "content-type": "application/octet-stream" },
        // The transport of Node.js hands the body to node:http, which also takes bytes.
        body: Buffer.from(value, encoding) as unknown as string,
      });
    },
  };
}

const WRITE_SCHEMA = {
  ...FENCE_SCHEMA,
  session: {
    type: "integer",
    settableBy: "flag",
    doc: "An id from caucus session open. The write is then idempotent: it takes effect once, however often it is repeated.",
  },
  sequence: {
    type: "integer",
    settableBy: "flag",
    doc: "With --session: the number of the write, counted from 1. A retry must use the same number.",
  },
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

type WriteFlags = FlagsOf<typeof WRITE_SCHEMA>;

function writeOptions(flags: WriteFlags): WriteOptions {
  const { sequence, session } = flags;
  if ((session === undefined) !== (sequence === undefined)) {
    throw new ExitError("usage", "--session and --sequence must be given together");
  }
  return {
    lock: fenceOf(flags),
    session: session && sequence ? { id: session, sequence } : undefined,
  };
}

const PUT_SCHEMA = {
  file: {
    type: "path",
    settableBy: "flag",
    placeholder: "PATH",
    doc: "Reads the value from a file.",
  },
  lease: {
    type: "text",
    settableBy: "flag",
    placeholder: "ID",
    doc: "The key is deleted when this lease ends.",
  },
  ttl: {
    type: "text",
    settableBy: "flag",
    placeholder: "TIME",
    doc: "The key gets a lease of its own, and is deleted after this time, such as 30s, 5m or 1h, unless it is written again.",
  },
  ...WRITE_SCHEMA,
} as const satisfies AnySchema;

type PutFlags = FlagsOf<typeof PUT_SCHEMA>;

export const PUT: CliCommand = defineCommand({
  name: "kv put",
  otherWords: ["set", "write"],
  summary: "sets a key",
  about: [
    "Sets a key, and returns once a majority of the voters has it on disk. The value comes from the argument, a file or standard input, and can be any bytes up to 1.5 MiB. If you may read the key, it keeps its Consul flags.",
  ],
  positionals: [
    KEY,
    {
      name: "VALUE",
      doc: "The new value. If it is missing or -, standard input is read. Empty input is accepted only with -.",
      optional: true,
    },
  ],
  schema: PUT_SCHEMA,
  async run(flags, context, [key = "", value]): Promise<ExitName> {
    // That is how consul kv put and curl name a file.
    const path = value?.startsWith("@") ? value.slice(1) : "";
    if (existsSync(path) && !statSync(path).isDirectory())
      throw new ExitError(
        "usage",
        "VALUE is an @ and the name of a file; --file stores the file, and standard input takes any text",
      );
    const write = writerOf(flags);
    const receipt = await write(key, await givenValue("VALUE", flags.file, value, context.stdin));
    print(context, flags, { key, ...receipt }, `revision ${receipt.revision}`);
    return "ok";
  },
});

type Write = (key: string, value: string | Uint8Array) => Promise<WriteReceipt>;

function writerOf(flags: PutFlags): Write {
  const { lease, ttl } = flags;
  const options = writeOptions(flags);
  if (lease !== undefined && ttl !== undefined)
    throw new ExitError("usage", "use either --ttl or --lease, not both");
  const ttlMs = ttl === undefined ? undefined : ttlArgument("--ttl", ttl);
  const client = clientOf(flags, (plain) => (ttlMs ? withExpiringWrites(plain, ttlMs) : plain));
  return async (key, value) => {
    const write = (more: PutOptions): Promise<WriteReceipt> =>
      lease === undefined
        ? client.write(key, value, more)
        : withLease("--lease", lease, (id) => client.write(key, value, { ...more, lease: id }));
    const kept = await consulFlagsOf(client, key);
    if (kept === undefined) return write(options);
    if (ttlMs === undefined) return write({ ...options, flags: kept });
    // The route that grants a lease with the write takes no flags.
    if (options.session !== undefined)
      throw new ExitError(
        "usage",
        `to keep the key's Consul flags ${kept}, --ttl takes two writes, but --session numbers one; run caucus lease grant first, and give its id to --lease`,
      );
    const plain = clientOf(flags);
    const { id } = await plain.leases.grant(ttlMs);
    return plain.write(key, value, { ...options, flags: kept, lease: id });
  };
}

/** Undefined if the key has none, or if the read is refused: the write then gives its own reason. */
async function consulFlagsOf(keys: Keys, key: string): Promise<string | undefined> {
  try {
    return (await keys.readLocal(key))?.flags;
  } catch (thrown) {
    const { code } = CaucusError.from(thrown);
    if (code === "permission_denied" || code === "invalid_argument") return undefined;
    throw thrown;
  }
}

export const DELETE: CliCommand = defineCommand({
  name: "kv delete",
  otherWords: ["del", "remove", "rm"],
  summary: "deletes a key, or all keys with a prefix",
  about: ["Deletes a key, or exits with 8 if it does not exist."],
  positionals: [KEY],
  schema: {
    prefix: {
      type: "flag",
      settableBy: "flag",
      doc: "Deletes all keys that start with KEY in one revision, and prints how many. It is not an error if no key matches. With the default timeout, the command waits up to a minute if a node is ready.",
    },
    inPieces: {
      requires: ["prefix"],
      type: "flag",
      settableBy: "flag",
      doc: "Deletes up to 1,000 keys per revision, or fewer if the disks lack space, and shows its progress. Requests in the range then need not wait for the end. You need permission to read the keys, and those written meanwhile may stay.",
    },
    literal: { ...LITERAL_PREFIX, requires: ["prefix"] },
    ...WRITE_SCHEMA,
  },
  async run(flags, context, [key = ""]): Promise<ExitName> {
    if (flags.prefix) {
      // An empty variable in a script must not delete everything.
      if (key === "") throw new ExitError("usage", "--prefix needs a KEY that is not empty");
      await checkPrefix(clientOf(flags), key, flags);
      const { deleted, revision } = await (flags.inPieces
        ? deleteWithProgress(flags, key, (line) => context.stderr.write(`${line}\n`))
        : deleteAtOnce(flags, key));
      print(
        context,
        flags,
        { prefix: key, revision, deleted },
        `revision ${revision}, keys deleted: ${deleted}`,
      );
      return "ok";
    }
    const receipt = await clientOf(flags).delete(key, writeOptions(flags));
    if (flags.json) context.stdout.write(jsonText({ key, ...receipt }));
    else if (!receipt.deleted) throw missingKey(key);
    else context.stdout.write(`revision ${receipt.revision}\n`);
    return receipt.deleted ? "ok" : "notFound";
  },
});

/** The longest timeout that a node accepts. */
const DELETION_TIMEOUT_MS = 60_000;

/** A large deletion outlasts the default timeout, which should still end a command that reaches no cluster. */
async function deletionTimeoutMs(client: Client, flags: WriteFlags): Promise<number> {
  if (flags.timeoutMs !== CLIENT_SCHEMA.timeoutMs.default) return flags.timeoutMs;
  const found = new AbortController();
  const looks = flags.endpoint.map(async (endpoint) => {
    if ((await client.health(endpoint, { signal: found.signal })).ready) found.abort();
  });
  await Promise.allSettled(looks);
  return found.signal.aborted ? DELETION_TIMEOUT_MS : flags.timeoutMs;
}

async function deleteAtOnce(flags: WriteFlags, prefix: string): Promise<DeletedKeys> {
  const [client, options] = [clientOf(flags), writeOptions(flags)];
  const { results, revision } = await client
    .transaction({ success: [{ op: "delete", prefix }] })
    .commit({ ...options, timeoutMs: await deletionTimeoutMs(client, flags) })
    .catch((thrown: unknown) => {
      const { code, message, reason } = CaucusError.from(thrown);
      if (reason !== "deletion_too_large") throw thrown;
      throw new CaucusError(code, `${message}; --in-pieces deletes fewer at once`, { reason });
    });
  return { revision, deleted: results[0]?.count ?? 0 };
}

const PROGRESS_EVERY_MS = 1_000;

async function deleteWithProgress(
  flags: WriteFlags,
  prefix: string,
  report: (line: string) => void,
): Promise<DeletedKeys> {
  const options = writeOptions(flags);
  if (options.session !== undefined)
    throw new ExitError("usage", "--session numbers one write, but --in-pieces makes many");
  let sum: DeletedKeys = { revision: 0, deleted: 0 };
  let reportedMs = Number.NEGATIVE_INFINITY;
  try {
    for await (sum of deleteInPieces(clientOf(flags), prefix, options)) {
      if (performance.now() - reportedMs < PROGRESS_EVERY_MS) continue;
      reportedMs = performance.now();
      report(`keys deleted so far: ${sum.deleted}`);
    }
    return sum;
  } catch (thrown) {
    if (sum.deleted > 0)
      report(`keys deleted before the error: ${sum.deleted}; the same command deletes the rest`);
    throw thrown;
  }
}

export const TXN: CliCommand = defineCommand({
  name: "kv txn",
  otherWords: ["transaction"],
  summary: "compares keys, and then reads, writes and deletes others, all at once",
  about: [
    "Runs a transaction in the form of POST /api/txn, of up to 1.5 MiB. Exits with 11 if its conditions do not hold. For example:",
    `caucus kv txn '{"conditions": [{"key": "a", "exists": false}], "success": [{"op": "put", "key": "a", "value": "1"}], "failure": [{"op": "get", "key": "a"}]}'`,
  ],
  positionals: [
    {
      name: "JSON",
      doc: "The transaction. If it is missing or -, standard input is read.",
      optional: true,
    },
  ],
  schema: {
    file: { type: "path", settableBy: "flag", doc: "Reads the transaction from a file." },
    ...WRITE_SCHEMA,
  },
  async run(flags, context, [json]): Promise<ExitName> {
    const body = parseTransaction(await givenValue("JSON", flags.file, json, context.stdin));
    const result = await clientOf(flags).transaction(body).commit(writeOptions(flags));
    print(
      context,
      flags,
      result,
      [...branchLines(result), `revision ${result.revision}`].join("\n"),
    );
    return result.succeeded ? "ok" : "conditionFailed";
  },
});

/** The node checks the fields. */
function parseTransaction(given: string | Uint8Array): object {
  try {
    return JSON.parse(typeof given === "string" ? given : decodeText(given));
  } catch (thrown) {
    throw new ExitError(
      "usage",
      `the transaction is not JSON: ${CaucusError.from(thrown).message}`,
    );
  }
}

function branchLines({ results, succeeded }: BranchResult<string>): readonly string[] {
  const lines = results.flatMap(({ count, op, records, txn }) => {
    if (txn !== undefined) return branchLines(txn);
    const shown = records.map(({ encoding = "utf-8", value, ...name }) =>
      printable(`  ${keyText(name)}  ${shownValue({ encoding, value })}`),
    );
    return [`${op}: ${count} ${count === 1 ? "key" : "keys"}`, ...shown];
  });
  return [succeeded ? "success" : "failure", ...lines.map((line) => `  ${line}`)];
}
