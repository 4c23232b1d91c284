/** What the tests of `caucus import --follow` do with any source, be it etcd or Caucus. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { eventually } from "@caucus/base/testing";
import { type CaucusProcess, startCaucus } from "@caucus/cli/testing";
import { ALL, base64, must, put, startServing } from "./moving.ts";

export function startFollowing(
  source: string,
  directory: string,
  ...flags: readonly string[]
): CaucusProcess {
  return startCaucus([
    "import",
    "--from-etcd",
    source,
    "--follow",
    "--data-dir",
    directory,
    ...flags,
  ]);
}

export async function hasSaid(command: CaucusProcess, text: RegExp): Promise<void> {
  await eventually(
    `${text}`,
    () => text.test(command.printed()) || command.end !== undefined,
    120_000,
  );
  assert.match(command.printed(), text);
}

/** Returns what the import has printed. */
export async function finish(command: CaucusProcess): Promise<string> {
  await hasSaid(command, /The copy is complete/);
  command.child.stdin?.write("finish\n");
  assert.equal((await command.ended).code, 0, command.printed());
  return command.output().out;
}

/** Keys on both sides of the cursor come, change and go, with and without leases and large values. */
export async function assertFollows(source: string, directory: string): Promise<void> {
  await must(source, "lease/grant", { ID: "21", TTL: 600 });
  let isWriting = true;
  const writing = (async (): Promise<void> => {
    for (let at = 0; isWriting; at++) {
      const key = `${"aMz"[at % 3]}/${at % 40}`;
      if (at % 7 === 0) await must(source, "kv/deleterange", { key: base64(key) });
      else await put(source, key, `${at}`.repeat(at % 5 === 0 ? 600 : 1), at % 4 === 0 ? 21n : 0n);
    }
  })();
  await using command = startFollowing(source, directory);
  try {
    await hasSaid(command, /The copy is complete/);
    command.child.kill("SIGUSR2");
    await hasSaid(command, /still written to: the key "[aMz]\/\d+".*goes on following/);
  } finally {
    isWriting = false;
    await writing;
  }
  assert.match(await finish(command), /meanwhile +not written to.*rest on one disk/s);
  await using target = await startServing({ dataDirectories: [directory] });
  const stateOf = async (address: string): Promise<unknown> => [
    (await must(address, "kv/range", ALL)).kvs,
    (await must(address, "lease/timetolive", { ID: "21", keys: true })).keys?.toSorted(),
  ];
  assert.deepEqual(await stateOf(target.etcd), await stateOf(source));
}

/** The import opens its watch at the first change, and stands still until that is compacted. */
export async function assertReportsCompaction(source: string, directory: string): Promise<void> {
  await using command = startFollowing(source, directory);
  await hasSaid(command, /The copy is complete/);
  command.child.kill("SIGSTOP");
  await put(source, "missed");
  await must(source, "kv/compaction", { revision: (await put(source, "last")).header.revision });
  command.child.kill("SIGCONT");
  assert.equal((await command.ended).code, 13, command.printed());
  assert.match(
    command.printed(),
    /it was compacted to revision \d+, before the import had its changes/,
  );
  assert.ok(!existsSync(directory));
}
