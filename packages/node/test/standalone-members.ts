/** Members of `startListening` that count their commands, for tests. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { type Logger, silentLogger } from "@caucus/base";
import { eventually, freePorts, steadyTime } from "@caucus/base/testing";
import type { RaftDriver, RaftDriverOptions } from "@caucus/raft";
import type { StateRules } from "@caucus/raft/memory";
import {
  type RaftCallOptions,
  type RunningRaft,
  startListening,
} from "../src/standalone/start-raft.ts";

export type Counter = RunningRaft<number, number>;

export interface Starter {
  (id: number, more?: object): Promise<Counter>;
  /** Of the members 1 to 3. The first two are the default of `join`. */
  readonly addresses: readonly string[];
  dataDirOf(id: number): string;
}

/** Its checkpoints have one to three pieces, so they also shrink. */
export const rules: StateRules<number, number> = {
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
  encode: (count) => Buffer.from(`${count}`.padStart((count % 3) * 300_000)),
  decode: (bytes) => Number(Buffer.from(bytes).toString()),
};
export const ONE: Uint8Array = Uint8Array.of(1);
export const raftDriver: RaftDriverOptions = { compactionEntries: 10, compactionKeepEntries: 2 };

export async function starter(t: TestContext, secret: string | undefined): Promise<Starter> {
  const folder = mkdtempSync(join(tmpdir(), "caucus-raft-"));
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const started: Counter[] = [];
  t.after(async () => {
    await Promise.all(started.map((each) => each.stop()));
    rmSync(folder, { recursive: true });
  });
  steadyTime(t);
  const dataDirOf = (id: number): string => join(folder, `${id}`);
  const start = async (
    id: number,
    { listenFirstMs = 0, ...more }: { listenFirstMs?: number } = {},
  ): Promise<Counter> => {
    const place = { id, listen: `${addresses[id - 1]}`, dataDir: dataDirOf(id) };
    const member = await startListening(
      {
        ...place,
        join: addresses.slice(0, 2),
        rules,
        secret,
        raftDriver,
        ...more,
      },
      listenFirstMs,
    );
    started.push(member);
    return member;
  };
  return Object.assign(start, { addresses, dataDirOf });
}

/** Returns the leader. */
export async function count(
  members: readonly { driver: RaftDriver<number> }[],
  times: number,
): Promise<{ driver: RaftDriver<number> }> {
  const leader = await eventually(
    "a leader",
    () => members.find(({ driver }) => driver.view().role === "leader") ?? false,
  );
  for (let time = 0; time < times; time++) {
    const kind = await new Promise((resolve) =>
      leader.driver.propose(Uint8Array.of(1), Infinity, (outcome) => resolve(outcome.kind)),
    );
    assert.equal(kind, "applied");
  }
  return leader;
}

export const PATIENT: RaftCallOptions = { timeoutMs: 60_000 };
export const ALONE: object = { join: [] };
/** The wait ends when the others have dialled, however busy the machine is. */
export const LISTENING: object = { join: [], listenFirstMs: 60_000 };

/** Member 1 founds a cluster, which grows to three voters and counts to 2. Then it loses its disk. */
export async function afterLoss(
  t: TestContext,
  secret?: string,
  logger: Logger = silentLogger,
): Promise<[Starter, Counter, Counter]> {
  const start = await starter(t, secret);
  const founder = await start(1, ALONE);
  const [second, third] = [await start(2, { logger }), await start(3)];
  for (const id of [2, 3]) await founder.promote(id, PATIENT);
  for (const member of [second, third]) await member.propose(ONE, PATIENT);
  await founder.stop();
  rmSync(start.dataDirOf(1), { recursive: true });
  await eventually("another leads", () =>
    [second, third].some(({ driver }) => driver.view().role === "leader"),
  );
  return [start, second, third];
}

export function loggerOf(warnings: string[]): Logger {
  return { ...silentLogger, warn: (message) => void warnings.push(message) };
}

export const idsIn = ({ driver }: Counter): number[] =>
  driver.status().configuration.members.map(({ label }) => label);
