import assert from "node:assert/strict";
import { freePortRow } from "@caucus/base/testing";
import { type CaucusProcess, startCaucus } from "../testing/caucus-process.ts";

export interface Demo {
  readonly portBase: number;
  readonly started: CaucusProcess;
  readonly nodePids: readonly number[];
  readonly dataDir: string;
  readonly curlLines: readonly string[];
}

/** Starts a demo and waits until it has printed what to try. */
export async function startDemo(...argv: readonly string[]): Promise<Demo> {
  const portBase = await freePortRow(6);
  // The demo must ignore settings that are meant for the user's own node.
  const environment = { CAUCUS_CONF: "/no/such/file.toml", CAUCUS_ID: "9" };
  const started = startCaucus(["demo", ...portFlags(portBase), ...argv], environment);
  try {
    await started.saw(/Ctrl\+C stops all nodes\.\n/);
  } catch (error) {
    await started[Symbol.asyncDispose]();
    throw error;
  }
  const { out } = started.output();
  return {
    portBase,
    started,
    nodePids: nodePidsOf(started),
    dataDir: /^Data: (.*)$/m.exec(out)?.[1] ?? assert.fail("no data directory is named"),
    curlLines: [...out.matchAll(/^ {2}(curl .*)$/gm)].map(([, line]) => line ?? ""),
  };
}

/** For six ports in a row. */
export function portFlags(first: number): string[] {
  return [`--port-base=${first}`, `--etcd-port-base=${first + 3}`];
}

export function nodePidsOf(started: CaucusProcess): readonly number[] {
  const { out } = started.output();
  const pids = [...out.matchAll(/^ {2}node \d .* pid (\d+)$/gm)].map(([, pid]) => Number(pid));
  assert.equal(pids.length, 3);
  return pids;
}
