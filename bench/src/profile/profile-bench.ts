/**
 * `npm run profile -- leader|follower`: runs a load and prints what took the most time, by
 * package and by function.
 */
import { mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ProcessCluster } from "@caucus/cli/testing";
import { runHttpLoad, targetOf } from "../load/http-load.ts";
import { type Cost, type CpuProfile, costsBy, functionOf, packageOf } from "./costs.ts";

const DURATION_MS = 10_000;
const SHOWN = 20;

const [what = ""] = process.argv.slice(2);
using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-profile-"));
const folder = temporary.path;
// With source maps, a node does not run from its bundle, which has no packages to tell apart.
const options = ["--enable-source-maps", "--cpu-prof", `--cpu-prof-dir=${folder}`];
if (what === "leader" || what === "follower") print(await profileNode(what));
else {
  console.error(`what to profile is "${what}"; allowed are leader and follower`);
  process.exitCode = 2;
}

/** Writes to and reads from all nodes, and profiles one of them. */
async function profileNode(role: "leader" | "follower"): Promise<CpuProfile> {
  const cluster = await ProcessCluster.start({ ports: "shared", nodeOptions: options });
  try {
    const leader = await cluster.leader();
    const node = role === "leader" ? leader : cluster.nodes.find((one) => one !== leader);
    if (node === undefined) throw new Error("no node follows");
    const { perSecond } = await runHttpLoad({
      ...{ targets: cluster.nodes.map(targetOf), connections: 64, durationMs: DURATION_MS },
      request: (connection, count) => {
        const key = `key-${(connection * 31 + count) % 1_000}`;
        if (count % 2 === 1) return { method: "GET", path: `/api/consistent_read/${key}` };
        return { method: "POST", path: "/api/write", body: JSON.stringify({ key, value: "x" }) };
      },
    });
    console.log(`${Math.round(perSecond)} writes and linearizable reads per second`);
    const { pid } = node;
    // Node.js writes the profile only when the process exits normally.
    await node.kill("SIGTERM");
    return readProfile(`.${pid}.0.`);
  } finally {
    await cluster.stop();
  }
}

/** Reads the main thread's profile. `part` is the process and thread id, as in the file name. */
function readProfile(part: string): CpuProfile {
  const name = readdirSync(folder).find((file) => file.includes(part));
  if (name === undefined) throw new Error("Node.js has written no profile");
  return JSON.parse(readFileSync(join(folder, name), "utf8")) as CpuProfile;
}

function print(profile: CpuProfile): void {
  for (const [title, costs] of [
    ["package", costsBy(profile, packageOf)],
    ["function", costsBy(profile, functionOf)],
  ] as const) {
    console.log(`\nTime by ${title}, without what it calls:`);
    for (const cost of costs.slice(0, SHOWN)) console.log(lineOf(cost));
  }
}

function lineOf({ name, share }: Cost): string {
  return `${(share * 100).toFixed(1).padStart(6)} %  ${name}`;
}
