/** What the keys of a lease mean for its end. Call these at rest. */
import { encodeUtf8 } from "@caucus/base";
import { limitsBy, readLease, STATE_LEVEL } from "@caucus/kv";
import { CheckedCaller, type Command, type WriteResult } from "@caucus/node";
import { leaderOf } from "./lease-trial.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const timeoutMs = 5_000;
const TTL_MS = 60_000;
const HASH = "0".repeat(64);
const TOKEN = "9".repeat(16);
/** A rewrite follows its renewal within this time, so that either may come first; in ms. */
const RACE_MS_MEAN = 20;

/**
 * K55: a key with a time to live is written again and again, while some of its leases are renewed
 * through another node. Those that were renewed stay, and no others.
 */
export async function tryRewrites(world: NodesCluster): Promise<void> {
  const { counters, dice, scheduler, suite } = world;
  const members = membersAtLevel9(world);
  if (members.length === 0) return;
  const rewrite = async (): Promise<{ process: NodeProcess; lease: bigint } | undefined> => {
    const process = dice.pick(members);
    const result = (await write(process, leasedPut("rewritten", 0n, TTL_MS)))?.result;
    return result?.kind === "lease" ? { process, lease: result.lease } : undefined;
  };
  let last = await rewrite();
  for (let count = 0; count < 4 && last !== undefined; count++) {
    const { lease } = last;
    const renewer = dice.pick(members);
    const renewal =
      count % 2 === 0
        ? undefined
        : renewer
            .call(timeoutMs, (service) => service.renewLease(lease, { timeoutMs }))
            .catch(() => undefined);
    await new Promise<void>((go) => void scheduler.after(dice.exponential(RACE_MS_MEAN), go));
    last = await rewrite();
    const wasRenewed = (await renewal) !== undefined;
    if (last === undefined) return;
    const { process } = last;
    // After a linearizable read, the node has the rewrite and the renewal.
    const read = process.call(timeoutMs, (service) => service.history({ timeoutMs }));
    if ((await read.catch(() => undefined)) === undefined) return;
    const lives = readLease(process.stateImage, lease) !== undefined;
    if (wasRenewed && !lives) suite.report("K55: Renewed Leases Stay", `lease ${lease} has ended`);
    if (renewal === undefined && lives) suite.report("K55: No Pile", `lease ${lease} is left`);
    counters.add(lives ? "lease outlived its key" : "lease ended with its key");
  }
}

/** K85: root attaches a key to the lease of a user, who then tries to see it and to delete it. */
export async function tryForeignKey(world: NodesCluster): Promise<void> {
  const { counters, dice, options, suite } = world;
  const members = membersAtLevel9(world);
  if (!options.isSecured || members.length === 0) return;
  const process = dice.pick(members);
  const grants = [{ verbs: ["write", "delete"], from: encodeUtf8("~"), to: undefined }] as const;
  const dates = { createdAtMs: 0, expiresAtMs: 0, usedAtMs: 0 };
  for (const record of [
    { kind: "role", name: "own", grants, rights: [], limits: limitsBy(() => 0) },
    {
      kind: "token",
      name: TOKEN,
      label: "owner",
      hash: HASH,
      roles: ["own"],
      isInvitation: false,
      ...dates,
    },
  ] as const) {
    if ((await write(process, { kind: "put-auth-record", record })) === undefined) return;
  }
  const credential = { principal: { kind: "token", id: TOKEN }, tokenHash: HASH } as const;
  const { keyValues } = new CheckedCaller(process.member.access, credential, () => {});
  const asOwner = <T>(use: () => Promise<T>): Promise<T | undefined> =>
    process.call(timeoutMs, use).catch(() => undefined);
  const result = (await asOwner(() => keyValues.write(leasedPut("~own", 0n, TTL_MS))))?.result;
  if (result?.kind !== "lease") return;
  const { lease } = result;
  if ((await write(dice.pick(members), leasedPut("foreign", lease, undefined))) === undefined)
    return;
  const shown = await asOwner(() => keyValues.getLease(lease, { from: encodeUtf8(""), limit: 9 }));
  const revoked = await asOwner(() =>
    keyValues.write({ kind: "end-lease", lease, expiredGrant: undefined }),
  );
  const rule = "K85: A Lease Gives No Right";
  if (shown !== undefined && shown.keys.length > 1) suite.report(rule, "a foreign key was named");
  if (revoked !== undefined) suite.report(rule, `entry ${revoked.index} deleted a foreign key`);
  counters.add("lease with a foreign key");
}

function membersAtLevel9(world: NodesCluster): readonly NodeProcess[] {
  const leader = leaderOf(world)?.process;
  if (leader === undefined || leader.member.service.status().stateLevel < STATE_LEVEL.leasedKeys)
    return [];
  const { voters } = leader.status.configuration;
  return world.machines.flatMap(({ process }) =>
    process && voters.includes(process.key) ? [process] : [],
  );
}

function leasedPut(name: string, lease: bigint, ttlMs: number | undefined): Command {
  const key = encodeUtf8(name);
  return { kind: "leased-put", key, value: key, lease, ttlMs, conditions: [] };
}

function write(process: NodeProcess, command: Command): Promise<WriteResult | undefined> {
  return process
    .call(timeoutMs, () => process.write(command, { timeoutMs }))
    .catch(() => undefined);
}
