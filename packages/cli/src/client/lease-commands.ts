/** `caucus lease`: keys that are deleted when nobody renews their lease. */
import { printable } from "@caucus/base";
import { type CliCommand, defineCommand } from "../command/command.ts";
import { defineCommandGroup } from "../command/command-group.ts";
import { ExitError } from "../command/exit-codes.ts";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "./client-schema.ts";
import { print } from "./output.ts";
import { tableText } from "./table-text.ts";
import { aborted, untilStopped } from "./until-stopped.ts";

const ID = { name: "ID", doc: "What caucus lease grant has printed." } as const;
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
const PAGE = { limit: 1_000 } as const;

const GRANT = defineCommand<ClientFlags>({
  name: "lease grant",
  otherWords: ["create"],
  summary: "grants a lease, and prints its id",
  about: ["Give it keys with caucus kv put --lease ID, and renew it with caucus lease keep-alive."],
  positionals: [
    { name: "TTL", doc: "How long it lives unless it is renewed, such as 1500ms, 30s, 5m or 1h." },
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [ttl = ""]) {
    const [, digits, unit = ""] = /^(\d{1,13})(ms|s|m|h)$/.exec(ttl) ?? [];
    const ttlMs = Number(digits) * (UNITS_MS[unit] ?? 0);
    if (!(ttlMs >= 1_000)) {
      const allowed = "a time of at least 1s with its unit, such as 1500ms, 30s, 5m or 1h";
      throw new ExitError("usage", `TTL must be ${allowed}, not ${JSON.stringify(ttl)}`);
    }
    const lease = await clientOf(flags).leases.grant(ttlMs);
    print(context, flags, lease, lease.id);
    return "ok";
  },
});

const KEEP_ALIVE = defineCommand<ClientFlags & { readonly once: boolean }>({
  name: "lease keep-alive",
  otherWords: ["renew", "keepalive"],
  summary: "renews a lease until it is stopped",
  about: [
    "When this is stopped, the lease ends after its time to live. Exits with 12 if the lease is lost before.",
  ],
  positionals: [ID],
  schema: {
    once: { type: "flag", settableBy: "flag", doc: "Renews it once, and exits." },
    ...CLIENT_SCHEMA,
  },
  run: (flags, context, [id = ""]) =>
    untilStopped(context, async ({ signal }) => {
      const client = clientOf(flags);
      const kept = flags.once ? undefined : await client.lease({ id, signal });
      const { ttlMs } = kept ?? (await client.leases.keepAlive(id));
      print(context, flags, { id, ttlMs }, `lease ${id} is renewed for ${ttlMs} ms`);
      if (kept !== undefined) await aborted(kept.signal);
    }),
});

const REVOKE = defineCommand<ClientFlags>({
  name: "lease revoke",
  summary: "ends a lease, and deletes its keys",
  about: ["Exits with 8 if the lease does not exist."],
  positionals: [ID],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [id = ""]) {
    const receipt = await clientOf(flags).leases.revoke(id);
    print(
      context,
      flags,
      receipt,
      `revision ${receipt.revision}, keys deleted: ${receipt.deleted}`,
    );
    return "ok";
  },
});

const LIST = defineCommand<ClientFlags>({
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

const SHOW = defineCommand<ClientFlags>({
  name: "lease show",
  otherWords: ["timetolive"],
  summary: "shows how long a lease still lives, and its keys",
  about: ["Prints the first 1,000 keys. Exits with 8 if the lease does not exist."],
  positionals: [ID],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [id = ""]) {
    const lease = await clientOf(flags).leases.show(id, PAGE);
    const head = `${lease.remainingMs} of ${lease.ttlMs} ms left, keys: ${lease.keyCount}`;
    print(context, flags, lease, [head, ...lease.keys.map(printable)].join("\n"));
    return "ok";
  },
});

export const LEASE_COMMAND: CliCommand = defineCommandGroup({
  name: "lease",
  summary: "lets keys die with their owner: grant, keep-alive, revoke, list, show",
  about: ["A lease lives for as long as somebody renews it. Then its keys are deleted."],
  commands: [GRANT, KEEP_ALIVE, REVOKE, LIST, SHOW],
});
