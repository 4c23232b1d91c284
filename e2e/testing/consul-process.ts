/** Starts the Consul that is installed, for every test and bench that needs the original. */
import { writeFileSync } from "node:fs";
import type { CaucusProcess } from "@caucus/cli/testing";
import { start } from "./programs.ts";

/** The content of a configuration file of Consul. */
export interface ConsulSettings {
  readonly ports?: object;
  readonly [name: string]: unknown;
}

/**
 * Writes `settings` to `file`, and launches an agent with them without waiting for it. The agent looks
 * for no updates, and has no port for other datacenters. A test passes its stage's `start` as `launch`.
 */
export function launchConsul(
  file: string,
  settings: ConsulSettings,
  flags: readonly string[] = [],
  launch: typeof start = start,
): CaucusProcess {
  const ports = { serf_wan: -1, ...settings.ports };
  writeFileSync(file, JSON.stringify({ ...settings, ports, disable_update_check: true }));
  return launch("consul", "agent", "-config-file", file, ...flags);
}
