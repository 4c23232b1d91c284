/** `caucus import --from-consul`: makes the first node of a new cluster from a running Consul. */
import { isDeepStrictEqual } from "node:util";
import { CaucusError, printable } from "@caucus/base";
import {
  type CommandContext,
  type Exit,
  isObject,
  newClusterText,
  print,
  readSmallFile,
  tableText,
} from "@caucus/cli-base";
import { type Imported, importStore } from "@caucus/node";
import type { RegistryCommand } from "@caucus/registry";
import { Notes } from "../formats/notes.ts";
import { acceptedLines, hasLosses, type Losses, type LossFlags, refuseLosses } from "../losses.ts";
import { flagsText, legendLines, neededLines, noteLines, withHold } from "../member-options.ts";
import { type Access, accessOf, type MoveFlags, moving, usage } from "../moving.ts";
import type { FromConsulFlags } from "../moving-schema.ts";
import { type AclRecords, readAcls } from "./consul-acls.ts";
import { readCatalog } from "./consul-catalog.ts";
import { type ConsulGuards, consulGuards } from "./consul-guards.ts";
import { consulKeySource } from "./consul-keys.ts";
import { ConsulReader } from "./consul-reader.ts";

interface Moved extends Omit<Imported, "leases">, Omit<ConsulGuards, "lost"> {
  readonly datacenter: string;
  readonly nodes: number;
  readonly instances: number;
  readonly tokens: number;
  readonly policies: number;
  readonly leftBehind: readonly string[];
  readonly losses: Losses;
}

const ADVICE: Readonly<Record<string, string>> = {
  unavailable:
    "Check the address, http or https, --consul-ca-file, --consul-cert-file and --timeout-ms",
  permission_denied:
    "--consul-token-file or CONSUL_HTTP_TOKEN must have a token with the policy global-management; with builtin/global-read-only, the tokens can't be copied",
};

const BEYOND_CAUCUS = [
  ["query", "services", "prepared queries"],
  ["connect/intentions", "services", "the intentions of Connect, by their sources"],
  ["namespaces", "keys", "all that is in other namespaces"],
  ["partitions", "keys", "all that is in other partitions"],
] as const;
/** Only Consul Enterprise has the last two, and Connect may be off. */
const SWITCHED_OFF = /with (404|501):|Connect must be enabled/;

const OF_AGENTS = "See docs/guides/consul.md for how to start the agents.";

export async function importFromConsul(
  flags: FromConsulFlags & MoveFlags,
  context: CommandContext,
): Promise<Exit> {
  const access = await accessOf("Consul", flags, {
    given: flags.fromConsul,
    caFile: flags.consulCaFile,
    certFile: flags.consulCertFile,
    keyFile: flags.consulKeyFile,
  });
  const { target, tls, url } = access;
  const token = await tokenOf(flags, context);
  const moved = await moving(access, ADVICE, context, async (options) => {
    const { signal } = options;
    const reader = new ConsulReader({ url, tls, token, timeoutMs: flags.timeoutMs, signal });
    return await copy(reader, target, options, flags).finally(() => reader.close());
  });
  print(context, flags, moved, movedText(moved, access, flags));
  refuseLosses(moved.losses, flags);
  return "ok";
}

async function copy(
  reader: ConsulReader,
  target: Access["target"],
  options: Parameters<typeof importStore>[2],
  flags: MoveFlags,
): Promise<Moved> {
  const level = flags.holdStateLevel;
  const notes = new Notes();
  const hasAcls = await reader.checkRights();
  const datacenter = await survey(reader, notes);
  const { lost, ...guards } = consulGuards(await reader.json("agent/self"), hasAcls);
  for (const setting of lost) notes.lose("access", setting);
  const { isGuarded } = guards;
  const acls = (of: Notes): Promise<AclRecords> =>
    hasAcls ? readAcls(reader, datacenter, of) : Promise.resolve([]);
  const records = await acls(notes);
  const registrations = await readCatalog(reader, notes, level);
  if (target !== undefined) refuseLosses(notes.losses, flags);
  let isOutdated = false;
  const approveCopy = async (copied: Pick<Imported, "isOutdated">): Promise<void> => {
    isOutdated =
      copied.isOutdated ||
      textOf(await readCatalog(reader, new Notes(), level)) !== textOf(registrations) ||
      !isDeepStrictEqual(await acls(new Notes()), records);
    // A dry run is made while the writers still run.
    if (target === undefined || !isOutdated) return;
    notes.lose(
      "later-writes",
      "Consul was written to meanwhile, and the copy may lack that. Stop its clients",
    );
    refuseLosses(notes.losses, flags);
  };
  const { leases: _, ...imported } = await importStore(
    {
      ...consulKeySource(reader, notes),
      registrations,
      rights: async () => ({ records, isGuarded }),
    },
    target,
    { ...options, level, approveCopy },
  );
  const count = (wanted: string): number =>
    registrations.filter(({ kind }) => kind === wanted).length;
  return {
    ...imported,
    isOutdated,
    datacenter,
    nodes: count("claim-node"),
    instances: count("register-instance"),
    ...withHold(guards, level),
    tokens: records.filter(({ name }) => name.startsWith("token/")).length,
    policies: records.filter(({ name }) => name.startsWith("policy/")).length,
    leftBehind: notes.fullLines,
    losses: notes.losses,
  };
}

/** Notes what Consul has beside keys and services. Returns the name of its datacenter. */
async function survey(reader: ConsulReader, notes: Notes): Promise<string> {
  for await (const { ID: id, Name: name } of reader.objects("session/list"))
    notes.add("sessions", `${name || id}`);
  for (const [path, kind, what] of BEYOND_CAUCUS) {
    const listed = await reader.json(path).catch((thrown: unknown) => {
      if (!SWITCHED_OFF.test(CaucusError.from(thrown).message)) throw thrown;
    });
    for (const { ID, Name, SourceName } of [listed].flat().filter(isObject))
      if (kind !== "keys" || Name !== "default")
        notes.lose(kind, what, `${Name || SourceName || ID}`);
  }
  // The nearest datacenter comes first, which is Consul's own.
  const [own, ...others] = [await reader.json("catalog/datacenters")].flat();
  for (const other of others) notes.add("other datacenters", `${other}`);
  return `${own}`;
}

/** A check whose result changes is no write that a move could wait for. */
function textOf(registrations: readonly RegistryCommand[]): string {
  return JSON.stringify(registrations, (name, value) =>
    name === "status" || name === "output" ? undefined : value,
  );
}

function movedText(moved: Moved, { directory, url }: Access, given: LossFlags): string {
  const { created, datacenter, leftBehind, losses } = moved;
  const table = tableText([
    ["source", url],
    ["index", String(moved.sourceRevision)],
    ["keys", String(moved.keys)],
    ["external nodes", String(moved.nodes)],
    ["their instances", String(moved.instances)],
    ...(moved.isGuarded ? [["tokens; policies", `${moved.tokens}; ${moved.policies}`]] : []),
    ["digest", moved.digest],
    ["meanwhile", moved.isOutdated ? "WRITTEN TO" : "not written to"],
  ]);
  const left = leftBehind.map((line) => `\n  ${printable(line)}`).join("");
  const found = `${table}\n${left && `\nLeft behind:${left}\n\n`}${[...acceptedLines(losses, given), ...noteLines(moved)].join("\n")}\n`;
  if (created === undefined)
    return [
      `${found}${hasLosses(losses) ? "" : "All data fits. "}Nothing was written.`,
      ...neededLines(moved),
    ].join("\n");
  const more = datacenter === "dc1" ? "" : ` --datacenter ${printable(datacenter)}`;
  return [
    `${found}${hasLosses(losses) ? "" : "The copy has the same keys, values, flags and indexes of keys.\n"}`,
    newClusterText({ ...created, tokens: 0 }, directory, more + flagsText(moved)),
    ...legendLines(moved),
    ...moved.remedies,
    OF_AGENTS,
  ].join("\n");
}

async function tokenOf(
  { consulTokenFile }: FromConsulFlags,
  { environment }: CommandContext,
): Promise<string | undefined> {
  const file = consulTokenFile ?? environment["CONSUL_HTTP_TOKEN_FILE"];
  const token = (
    file ? await readSmallFile(file) : (environment["CONSUL_HTTP_TOKEN"] ?? "")
  ).trim();
  if (/^[!-~]+$/.test(token)) return token;
  if (token === "" && !file) return undefined;
  throw usage(`${file || "CONSUL_HTTP_TOKEN"} must have one token of Consul, and nothing else`);
}
