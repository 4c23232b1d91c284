/** `npm run bench leave`: the time and memory of `caucus export --etcd-snapshot`, beside those of a backup. */
import assert from "node:assert/strict";
import { mkdtempDisposable, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { startCaucus } from "@caucus/cli/testing";
import { readCount } from "../product/product-options.ts";
import { quiet } from "../product/rounds.ts";
import { grouped, printTable } from "../report/print-table.ts";
import { startCaucus as startSystem } from "../systems/caucus-system.ts";
import { portOf } from "../systems/system.ts";
import { LargeStore } from "./large-store.ts";

const MEGABYTES_MAX = 500;
/** Makes a process tell its peak memory in kB as it ends, which polling could miss. */
const TELLS_PEAK = `--import=data:text/javascript,${encodeURIComponent(
  'process.on("exit", () => console.error("peak", process.resourceUsage().maxRSS))',
)}`;

export async function benchLeave(args: readonly string[]): Promise<void> {
  const options = { keys: { type: "string", default: "100000,1000000" } } as const;
  const { values } = parseArgs({ args: [...args], options });
  const rows: string[][] = [];
  for (const keys of values.keys.split(",")) {
    const store = new LargeStore(readCount("--keys", keys, 10_000_000));
    await using folder = await mkdtempDisposable(join(tmpdir(), "caucus-leave-"));
    const system = await startSystem("caucus", undefined, [], 1);
    try {
      await store.fill(portOf(system));
      await quiet(system);
      const endpoint = `--endpoint=127.0.0.1:${system.nodes[0]?.port}`;
      const [backup, live] = [join(folder.path, "backup"), join(folder.path, "live")];
      for (const [name, file, ...argv] of [
        ["backup", backup, "backup", endpoint],
        ["export from the node", live, "export", endpoint, "--etcd-snapshot"],
        ["export from the backup", `${live}2`, "export", `--backup=${backup}`, "--etcd-snapshot"],
      ] as const) {
        const { megabytes, seconds } = await measure([...argv, file], store.keys);
        if (name !== "backup" && !(megabytes < MEGABYTES_MAX)) process.exitCode = 1;
        const figures = [seconds, megabytes, (await stat(file)).size / 1e6];
        rows.push([grouped(store.keys), name, ...figures.map((each) => each.toFixed(1))]);
      }
    } finally {
      await system.stop();
    }
  }
  printTable(["keys", "command", "s", `peak MB, below ${MEGABYTES_MAX}`, "file, MB"], rows);
}

async function measure(
  argv: readonly string[],
  keys: number,
): Promise<{ readonly megabytes: number; readonly seconds: number }> {
  const beganMs = performance.now();
  await using command = startCaucus([...argv, "--json"], { NODE_OPTIONS: TELLS_PEAK });
  assert.equal((await command.ended).code, 0, command.printed());
  const seconds = (performance.now() - beganMs) / 1_000;
  const { err, out } = command.output();
  assert.equal(JSON.parse(out).keys, keys);
  return { seconds, megabytes: (Number(/peak (\d+)/.exec(err)?.[1]) * 1_024) / 1e6 };
}
