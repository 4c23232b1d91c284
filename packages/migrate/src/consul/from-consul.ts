/** `caucus import --from-consul`: makes the first node of a new cluster from a running Consul. */
import { isDeepStrictEqual } from "node:util";
import { printable } from "@caucus/base";
import {
  type CommandContext,
  type Exit,
  ExitError,
  newClusterText,
  print,
  readSmallFile,
  tableText,
} from "@caucus/cli-base/internal";
import { type Imported, importStore } from "@caucus/node";
import type { RegistryCommand } from "@caucus/registry";
import { Notes } from "../formats/imported-keys.ts";
import { flagsText, legendLines, neededLines, noteLines, withHold } from "../member-options.ts";
import { type Access, accessOf, type MoveFlags, moving, usage } from "../moving.ts";
import type { FromConsulFlags } from "../moving-schema.ts";
import { type AclRecords, readAcls } from "./consul-acls.ts";
import { readCatalog } from "./consul-catalog.ts";
import { type ConsulGuards, consulGuards } from "./consul-guards.ts";
import { consulKeySource } from "./consul-keys.ts";
import { ConsulReader } from "./consul-reader.ts";

interface Moved extends Omit<Imported, "leases">, ConsulGuards {
  readonly datacenter: string;
  readonly nodes: number;
  readonly instances: number;
  readonly tokens: number;
  readonly policies: number;
  readonly leftBehind: readonly string[];
}

const ADVICE: Readonly<Record<string, string>> = {
  unavailable:
    "Check the address, http or https, --consul-ca-file, --consul-cert-file and --timeout-ms",
  permission_denied:
    "--consul-token-file or CONSUL_HTTP_TOKEN must have a token with the policy global-management; with builtin/global-read-only, the tokens are left behind",
};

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
  const { directory, target, tls, url } = access;
  const token = await tokenOf(flags, context);
  const moved = await moving(access, ADVICE, context, async (options): Promise<Moved> => {
    const reader = new ConsulReader({
      url,
      tls,
      token,
      timeoutMs: flags.timeoutMs,
      signal: options.signal,
    });
    try {
      const notes = new Notes();
      const hasAcls = await reader.checkRights();
      const datacenter = await survey(reader, notes);
      const guards = consulGuards(await reader.json("agent/self"), hasAcls);
      const { isGuarded } = guards;
      const acls = (of: Notes): Promise<AclRecords> =>
        hasAcls ? readAcls(reader, datacenter, of) : Promise.resolve([]);
      const records = await acls(notes);
      const registrations = await readCatalog(reader, notes, flags.holdStateLevel);
      const keys = consulKeySource(reader, notes);
      let isSame = true;
      let looks = 0;
      // The last look comes before the directory is kept, so a failure saves nothing.
      const head: typeof keys.head = async () => {
        if (++looks > 1)
          isSame =
            textOf(await readCatalog(reader, new Notes(), flags.holdStateLevel)) ===
              textOf(registrations) && isDeepStrictEqual(await acls(new Notes()), records);
        return keys.head();
      };
      const { leases: _, ...imported } = await importStore(
        { ...keys, head, registrations, rights: async () => ({ records, isGuarded }) },
        target,
        { ...options, level: flags.holdStateLevel },
      );
      const count = (wanted: string): number =>
        registrations.filter(({ kind }) => kind === wanted).length;
      return {
        ...imported,
        isOutdated: imported.isOutdated || !isSame,
        datacenter,
        nodes: count("claim-node"),
        instances: count("register-instance"),
        ...withHold(guards, flags.holdStateLevel),
        tokens: records.filter(({ name }) => name.startsWith("token/")).length,
        policies: records.filter(({ name }) => name.startsWith("policy/")).length,
        leftBehind: notes.fullLines,
      };
    } finally {
      reader.close();
    }
  });
  print(context, flags, moved, movedText(moved, access));
  if (!moved.isOutdated || flags.dryRun) return "ok";
  throw new ExitError(
    "conditionFailed",
    `Consul was written to meanwhile, and the copy may lack that. That will do for a trial. To move, stop the clients of Consul, empty ${directory}, and import again`,
  );
}

/** Notes what Consul has beside keys and services. Returns the name of its datacenter. */
async function survey(reader: ConsulReader, notes: Notes): Promise<string> {
  for await (const { ID: id, Name: name } of reader.objects("session/list"))
    notes.add("sessions", `${name || id}`);
  for (const [path, what] of [
    ["query", "prepared queries"],
    ["connect/intentions", "the intentions of Connect"],
  ] as const) {
    // Consul refuses to list intentions while Connect is off.
    const listed = await reader.json(path).catch(() => []);
    if (Array.isArray(listed) && listed.length > 0) notes.add(what);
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

function movedText(moved: Moved, { directory, url }: Access): string {
  const { created, datacenter, leftBehind } = moved;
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
  const found = `${table}\n${left && `\nLeft behind:${left}\n\n`}${noteLines(moved).join("\n")}\n`;
  if (created === undefined)
    return [
      `${found}${left ? "All else" : "Everything"} fits. Nothing was written.`,
      ...neededLines(moved),
    ].join("\n");
  const more = datacenter === "dc1" ? "" : ` --datacenter ${printable(datacenter)}`;
  return [
    `${found}The copy has the same keys, values, flags and indexes of keys.\n`,
    newClusterText({ ...created, tokens: 0 }, directory, more + flagsText(moved)),
    ...legendLines(moved),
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
