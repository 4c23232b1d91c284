/** `caucus import --from-etcd`: makes the first node of a new cluster from a running etcd. */
import { printable } from "@caucus/base";
import { type NodeTransportOptions, nodeTransport } from "@caucus/client";
import { EtcdSource } from "@caucus/etcd/source";
import { type Imported, importStore } from "@caucus/node";
import type { CommandContext } from "../../../framework/command/command.ts";
import { type Exit, ExitError } from "../../../framework/command/exit-codes.ts";
import { readSmallFile } from "../../../framework/secret-source.ts";
import { newClusterText } from "../../backup/backup-text.ts";
import { print } from "../../client/output.ts";
import { tableText } from "../../client/table-text.ts";
import { isObject, jsonOf } from "../imported-keys.ts";
import { accessOf, type MoveFlags, moving, usage } from "./moving.ts";
import type { FromEtcdFlags } from "./moving-schema.ts";

type Rights = Omit<Awaited<ReturnType<EtcdSource["rights"]>>, "records">;

const V2_TIMEOUT_MS = 3_000;
/** What the v2 API answers if its own authentication is on. */
const V2_UNAUTHORIZED = 110;

const ADVICE: Readonly<Record<string, string>> = {
  unavailable:
    "Check the address, http or https, --etcd-ca-file, --etcd-cert-file and --timeout-ms",
  permission_denied: "--etcd-user or --etcd-cert-file must name a user that may read all keys",
  compacted: "Stop the programs that compact etcd, such as kube-apiserver",
};

export async function importFromEtcd(
  flags: FromEtcdFlags & MoveFlags,
  context: CommandContext,
): Promise<Exit> {
  const access = await accessOf("etcd", flags, {
    given: flags.fromEtcd,
    caFile: flags.etcdCaFile,
    certFile: flags.etcdCertFile,
    keyFile: flags.etcdKeyFile,
  });
  const { directory, target, tls, url } = access;
  const user = await userOf(flags);
  const imported = await moving(access, ADVICE, context, async (options) => {
    const source = new EtcdSource({
      url,
      tls,
      user,
      timeoutMs: flags.timeoutMs,
      signal: options.signal,
    });
    try {
      const copied = await importStore(source, target, options);
      const { leasesRole, leftBehind, roles, users } = await source.rights();
      return { ...copied, roles, users, leasesRole, leftBehind };
    } finally {
      source.close();
    }
  });
  print(context, flags, imported, importedText(imported, url, directory));
  const warning = await v2Warning(url, tls);
  if (warning !== undefined) context.stderr.write(`caucus: warning: ${warning}\n`);
  if (!imported.isOutdated || flags.dryRun) return "ok";
  throw new ExitError(
    "conditionFailed",
    `etcd was written to meanwhile: it is at revision ${imported.latestRevision}, and the copy lacks what came after ${imported.sourceRevision}. That will do for a trial. To move, stop the clients of etcd, empty ${directory}, and import again`,
  );
}

/** The v3 API does not show the keys of v2, and neither does an etcd without `--enable-v2`. */
async function v2Warning(url: string, tls: NodeTransportOptions): Promise<string | undefined> {
  const signal = AbortSignal.timeout(V2_TIMEOUT_MS);
  const response = await nodeTransport(tls)
    .send({ method: "GET", url: `${url}/v2/keys/`, headers: {}, body: undefined, signal })
    .catch(() => undefined);
  const answer = jsonOf(response?.text ?? "");
  if (!isObject(answer)) return undefined;
  const { errorCode, node } = answer;
  const lost = "keys of v2 are not copied, and Caucus does not serve /v2/keys";
  if (errorCode === V2_UNAUTHORIZED)
    return `etcd also has a v2 store, which needs a password: ${lost}`;
  const hasKeys = isObject(node) && Array.isArray(node["nodes"]) && node["nodes"].length > 0;
  return hasKeys
    ? `etcd also has keys in its v2 store, which ETCDCTL_API=2 etcdctl ls -r lists: ${lost}`
    : undefined;
}

function importedText(imported: Imported & Rights, url: string, directory: string): string {
  const { created, digest, isOutdated, keys, latestRevision, leases, sourceRevision } = imported;
  const quiet = latestRevision === sourceRevision ? "not written to" : "only leases have ended";
  const table = tableText([
    ["source", url],
    ["revision", String(sourceRevision)],
    ["keys", String(keys)],
    ["leases", String(leases)],
    ["digest", digest],
    ["meanwhile", isOutdated ? `WRITTEN TO, up to revision ${latestRevision}` : quiet],
    ["roles", String(imported.roles.length)],
    ["users", String(imported.users.length)],
  ]);
  const left = imported.leftBehind.map((what) => `Not copied: ${what}.`);
  const fits = `Everything ${left.length > 0 ? "else " : ""}fits. Nothing was written.`;
  if (created === undefined) return [table, ...left, fits, ...usersAdvice(imported)].join("\n");
  const secret = imported.users.length > 0 ? " --secret-file FILE" : "";
  const next = newClusterText(created, directory, ` --etcd-addr HOST:PORT${secret}`);
  const same = "The copy has the same keys, values, revisions and leases.";
  return [table, same, ...left, "", next, ...usersAdvice(imported)].join("\n");
}

function usersAdvice({ leasesRole, users }: Rights): string[] {
  if (users.length === 0) return [];
  return [
    "",
    "Users count only with a secret, which `caucus secret create` makes; without one, the cluster is open to all.",
    "etcd does not give out passwords. Each of these users needs its password again, unless it has a certificate:",
    ...users.map((name) => `  ${printable(name)}`),
    "Write lines of NAME:PASSWORD into a file, and run: caucus auth user passwords PASSWORDS --secret-file FILE",
    "A lease belongs to the user that was granted it, and the copied ones to nobody. For each user that goes on",
    `with a copied lease, or uses those of others, run: etcdctl user grant-role NAME ${leasesRole}`,
  ];
}

async function userOf({
  etcdPassword,
  etcdPasswordFile,
  etcdUser: name,
}: FromEtcdFlags): Promise<{ name: string; password: string } | undefined> {
  const password =
    etcdPasswordFile === undefined
      ? etcdPassword
      : (await readSmallFile(etcdPasswordFile)).replace(/\r?\n$/, "");
  if (name !== undefined && password !== undefined) return { name, password };
  if (name === undefined && password === undefined) return undefined;
  throw usage(
    "--etcd-user and a password must be given together; the password comes from --etcd-password-file or CAUCUS_ETCD_PASSWORD",
  );
}
