/** `caucus lease`: keys that are deleted when nobody renews their lease. */

import { isUtf8 } from "node:buffer";
import { CaucusError } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  print,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Client } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { aborted, untilStopped } from "../client/until-stopped.ts";
import { printKeyLines } from "../keys/key-lines.ts";
import type { KeyName } from "../undo/differences.ts";
import { leaseArgument, mayBeHexadecimal, ttlArgument, withLease } from "./lease-arguments.ts";

const ID = {
  name: "ID",
  doc: "What caucus lease grant has printed, or the key of a claim, such as job/1000000000c.",
} as const;
const PAGE = { limit: 1_000 } as const;

const GRANT = defineChange({
  name: "lease grant",
  otherWords: ["create"],
  summary: "grants a lease, and prints its id",
  about: [
    "Attach keys to the lease with caucus kv put --lease ID, and renew it with caucus lease keep-alive.",
  ],
  positionals: [
    {
      name: "TTL",
      doc: "How long the lease lives unless it is renewed, such as 1500ms, 30s, 5m or 1h.",
    },
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [ttl = ""]) {
    const lease = await clientOf(flags).leases.grant(ttlArgument("TTL", ttl));
    print(context, flags, lease, lease.id);
    return "ok";
  },
});

const KEEP_ALIVE = defineChange({
  name: "lease keep-alive",
  otherWords: ["renew", "keepalive"],
  summary: "renews a lease until it is stopped",
  about: [
    "Once this command is stopped, the lease expires after its time to live. Exits with 12 if the lease is lost earlier.",
  ],
  positionals: [ID],
  schema: {
    once: { type: "flag", settableBy: "flag", doc: "Renews the lease once, and exits." },
    ...CLIENT_SCHEMA,
  },
  run: (flags, context, [text = ""]) =>
    untilStopped(context, ({ signal }) =>
      withLease("ID", text, async (id) => {
        const client = clientOf(flags);
        const kept = flags.once ? undefined : await client.lease({ id, signal });
        const { ttlMs } = kept ?? (await client.leases.keepAlive(id));
        print(context, flags, { id, ttlMs }, `lease ${id} is renewed for ${ttlMs} ms`);
        if (kept !== undefined) await aborted(kept.signal);
      }),
    ),
});

const REVOKE = defineChange({
  name: "lease revoke",
  summary: "ends a lease, and deletes its keys",
  about: ["Exits with 8 if the lease does not exist."],
  positionals: [ID],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [text = ""]) {
    const receipt = await withLease("ID", text, (id) => clientOf(flags).leases.revoke(id));
    print(
      context,
      flags,
      receipt,
      `revision ${receipt.revision}, keys deleted: ${receipt.deleted}`,
    );
    return "ok";
  },
});

const LIST = defineCommand({
  name: "lease list",
  summary: "lists all leases",
  about: ["Lists the leases in order of their ids."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const client = clientOf(flags);
    let page = await client.leases.list(PAGE);
    const leases = [...page.leases];
    while (page.more) {
      page = await client.leases.list({ ...PAGE, after: leases.at(-1)?.id });
      leases.push(...page.leases);
    }
    const rows = leases.map(({ id, keyCount, ttlMs }) => [id, `${ttlMs}`, `${keyCount}`]);
    print(context, flags, { leases }, tableText([["ID", "TTL MS", "KEYS"], ...rows]));
    return "ok";
  },
});

const SHOW = defineCommand({
  name: "lease show",
  otherWords: ["timetolive"],
  summary: "shows how long a lease still lives, and its keys",
  about: [
    "Exits with 8 if the lease does not exist. Unless the keys go to a terminal, it exits with 11 at one that a line can't hold; --json prints all.",
  ],
  positionals: [ID],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [text = ""]) {
    const { leases } = clientOf(flags);
    const lease = await leases.show(leaseArgument("ID", text), PAGE).catch((thrown: unknown) => {
      if (CaucusError.from(thrown).code !== "not_found" || !mayBeHexadecimal(text)) throw thrown;
      return leases
        .show(leaseArgument("ID", `0x${text}`), PAGE)
        .catch(() => Promise.reject(thrown));
    });
    if (lease.id !== text) context.stderr.write(`caucus: the id of this lease is ${lease.id}\n`);
    const head = `${lease.remainingMs} of ${lease.ttlMs} ms left, keys: ${lease.keyCount}`;
    const all = await withAllKeys(leases, lease);
    print(context, flags, all, head);
    if (!flags.json) await printKeyLines(context.stdout, namesOf(all));
    return "ok";
  },
});

type LeaseShown = Awaited<ReturnType<Client["leases"]["show"]>>;

/** One key that is not text puts all of them into base64. */
function namesOf({ keyEncoding, keys }: LeaseShown): readonly KeyName[] {
  return keys.map((key) => {
    const bytes = Buffer.from(key, keyEncoding);
    const own = isUtf8(bytes) ? "utf-8" : "base64";
    return { key: bytes.toString(own), keyEncoding: own };
  });
}

/** If any page has its keys in base64, all get that encoding. */
async function withAllKeys(leases: Client["leases"], first: LeaseShown): Promise<LeaseShown> {
  const pages = [first];
  for (let page = first; page.more && page.keys.length > 0; pages.push(page)) {
    const { keyEncoding: afterEncoding } = page;
    page = await leases.show(first.id, { ...PAGE, after: page.keys.at(-1), afterEncoding });
  }
  const keyEncoding = pages.some((page) => page.keyEncoding === "base64") ? "base64" : "utf-8";
  const keys = pages.flatMap((page) =>
    page.keys.map((key) => Buffer.from(key, page.keyEncoding).toString(keyEncoding)),
  );
  return { ...first, keys, keyEncoding, more: pages.at(-1)?.more === true };
}

export const LEASE_COMMAND: CliCommand = defineCommandGroup({
  name: "lease",
  summary: "manages leases, whose keys expire with them: grant, keep-alive, revoke, list, show",
  about: [
    "A lease lives for as long as a client renews it. When it expires, its keys are deleted.",
  ],
  commands: [GRANT, KEEP_ALIVE, REVOKE, LIST, SHOW],
});
