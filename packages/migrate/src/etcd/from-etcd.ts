/** `caucus import --from-etcd`: makes the first node of a new cluster from a running etcd. */
import { tmpdir } from "node:os";
import { type CommandContext, type Exit, isObject, jsonOf, print, warn } from "@caucus/cli-base";
import { type NodeTransportOptions, nodeTransport } from "@caucus/client";
import type { EtcdRights } from "@caucus/etcd";
import { EtcdSource } from "@caucus/etcd/source";
import { type Followed, followStore, importStore } from "@caucus/node";
import { type Losses, refuseLosses } from "../losses.ts";
import { accessOf, type MoveFlags, moving, readPassword, usage } from "../moving.ts";
import type { FromEtcdFlags } from "../moving-schema.ts";
import { accessLost, etcdReport, etcdReportText } from "./etcd-report.ts";
import { Following } from "./following.ts";

/** Long enough for an election, or the restart of a member. */
const OUTAGE_MS_MAX = 60_000;
const HTTP_TIMEOUT_MS = 3_000;
/** What the v2 API answers if its own authentication is on. */
const V2_UNAUTHORIZED = 110;

const ADVICE: Readonly<Record<string, string>> = {
  unavailable:
    "Check the address, http or https, --etcd-ca-file, --etcd-cert-file and --timeout-ms",
  permission_denied: "--etcd-user or --etcd-cert-file must name a user that may read all keys",
  compacted: "Stop the programs that compact etcd, such as kube-apiserver, or use --follow",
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
  const level = flags.holdStateLevel;
  const place = { source: url, directory };
  const imported = await moving(access, ADVICE, context, async (options, bar) => {
    const { signal } = options;
    const source = new EtcdSource({
      url,
      tls,
      user,
      signal,
      timeoutMs: flags.timeoutMs,
      outageMsMax: flags.follow ? OUTAGE_MS_MAX : 0,
      spoolFolder: target?.directory ?? tmpdir(),
      metrics: () => textAt(`${url}/metrics`, tls),
      debugVars: () => textAt(`${url}/debug/vars`, tls),
    });
    using operator = flags.follow ? new Following(context, bar) : undefined;
    try {
      const keys = await v2KeysLost(url, tls);
      let losses: Losses = {};
      const approve = async (later: readonly string[]): Promise<void> => {
        const [access, { doubts }] = [accessLost(await source.rights()), await source.state()];
        losses = { keys, access, unverified: doubts, "later-writes": later };
        if (target !== undefined) refuseLosses(losses, flags);
      };
      const shared = {
        level,
        // Nobody should stop the writers for a copy that will be refused.
        async approveStart(): Promise<void> {
          // Whoever may not read the keys must hear of that first, and not of the users.
          await source.revision();
          await approve([]);
        },
        // A dry run is made while the writers still run, and --follow has read the users last.
        approveCopy: async (copied: Followed) =>
          approve(
            target ? [...laterKeys(copied), ...(operator ? [] : await laterUsers(source))] : [],
          ),
      };
      for (const warning of (await source.state()).warnings) warn(context, warning);
      const copied = await (operator && target
        ? followStore(source, target, {
            ...shared,
            signal,
            onState: operator.onState,
            takeWord: operator.takeWord,
          })
        : importStore(source, target, { ...options, ...shared }));
      return etcdReport(copied, await source.rights(), losses, level);
    } finally {
      source.close();
    }
  });
  const later = `Any later write to etcd is not in the copy. This shows those: etcdctl watch "" --prefix --rev ${imported.sourceRevision + 1}`;
  print(
    context,
    flags,
    imported,
    etcdReportText(imported, place, flags) + (target ? `\n${later}` : ""),
  );
  refuseLosses(imported.losses, flags);
  return "ok";
}

function laterKeys({ isOutdated, latestRevision, sourceRevision }: Followed): readonly string[] {
  if (!isOutdated) return [];
  return [
    `etcd was written to meanwhile: it is at revision ${latestRevision}, and the copy lacks what came after ${sourceRevision}. Stop the clients of etcd, and import again; with --follow, they need to stop only at the end`,
  ];
}

/** A user who was deleted during the import must not be back in the copy. */
async function laterUsers(source: EtcdSource): Promise<readonly string[]> {
  const before = textOf(await source.rights());
  await source.prepare();
  const isSame = textOf(await source.rights()) === before;
  return isSame ? [] : ["the users or roles of etcd have changed meanwhile"];
}

/** Each reading gives a password another id. */
function textOf({ hasAuth, records }: EtcdRights): string {
  return JSON.stringify([hasAuth, records], (name, value) => (name === "id" ? undefined : value));
}

/** The v3 API does not show the keys of v2, and neither does an etcd without `--enable-v2`. */
async function v2KeysLost(url: string, tls: NodeTransportOptions): Promise<readonly string[]> {
  const answer = jsonOf(await textAt(`${url}/v2/keys/`, tls));
  if (!isObject(answer)) return [];
  const { errorCode, node } = answer;
  const lost = "keys of v2 are not copied, and Caucus does not serve /v2/keys";
  if (errorCode === V2_UNAUTHORIZED)
    return [`etcd also has a v2 store, which needs a password: ${lost}`];
  const hasKeys = isObject(node) && Array.isArray(node["nodes"]) && node["nodes"].length > 0;
  return hasKeys
    ? [`etcd also has keys in its v2 store, which ETCDCTL_API=2 etcdctl ls -r lists: ${lost}`]
    : [];
}

/** Empty if there is no answer. */
async function textAt(url: string, tls: NodeTransportOptions): Promise<string> {
  const signal = AbortSignal.timeout(HTTP_TIMEOUT_MS);
  const response = await nodeTransport(tls)
    .send({ method: "GET", url, headers: {}, body: undefined, signal })
    .catch(() => undefined);
  return response?.text ?? "";
}

async function userOf({
  etcdPassword,
  etcdPasswordFile,
  etcdUser: name,
}: FromEtcdFlags): Promise<{ name: string; password: string } | undefined> {
  const password =
    etcdPasswordFile === undefined ? etcdPassword : await readPassword(etcdPasswordFile);
  if (name !== undefined && password !== undefined) return { name, password };
  if (name === undefined && password === undefined) return undefined;
  throw usage(
    "--etcd-user and a password must be given together; the password comes from --etcd-password-file or CAUCUS_ETCD_PASSWORD",
  );
}
