import { assert } from "@caucus/base";
import { decodeConfiguration } from "../../wire/configuration-codec.ts";
import type { Configuration, SnapshotMeta } from "../configuration.ts";
import type { LogIndex } from "../identity.ts";
import type { RaftLog } from "../log/raft-log.ts";

const SCAN_BYTES = 4 * 1024 * 1024;

export interface LoggedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * The configurations in the log, oldest first. Each one takes effect as soon as it is appended
 * (Raft §6). If it is truncated, the previous one applies again.
 */
export class ConfigurationLog {
  #logged: LoggedConfiguration[];

  constructor(start: LoggedConfiguration) {
    this.#logged = [start];
  }

  latest(): LoggedConfiguration {
    return this.#logged[this.#logged.length - 1] as LoggedConfiguration;
  }

  /** Returns the configuration in force at `index`, which must not be below the compacted index. */
  at(index: LogIndex): LoggedConfiguration {
    for (let position = this.#logged.length - 1; position > 0; position--) {
      const logged = this.#logged[position] as LoggedConfiguration;
      if (logged.index <= index) return logged;
    }
    return this.#logged[0] as LoggedConfiguration;
  }

  /**
   * Returns the configuration in force at `index` and all later ones. If `index` is this node's
   * commit index, any of them may be the latest one that the cluster has committed.
   */
  since(index: LogIndex): readonly LoggedConfiguration[] {
    return this.#logged.filter((logged) => logged.index >= this.at(index).index);
  }

  append(logged: LoggedConfiguration): void {
    assert(logged.index > this.latest().index, () => `configuration ${logged.index} is not newer`);
    this.#logged.push(logged);
  }

  /** Forgets the configurations from `index` on, because the log was truncated there. */
  truncateFrom(index: LogIndex): void {
    while (this.#logged.length > 1 && this.latest().index >= index) this.#logged.pop();
  }

  /** Drops the configurations that are no longer needed once the log is compacted up to `index`. */
  compact(index: LogIndex): void {
    while (this.#logged.length > 1 && (this.#logged[1] as LoggedConfiguration).index <= index) {
      this.#logged.shift();
    }
  }

  restore(logged: LoggedConfiguration): void {
    this.#logged = [logged];
  }
}

/** Loads the configuration of the applied state, and those in later log entries. */
export function loadConfigurations(log: RaftLog, applied: SnapshotMeta): ConfigurationLog {
  const configurations = new ConfigurationLog({
    index: applied.configurationIndex,
    configuration: applied.configuration,
  });
  let from = applied.index + 1;
  while (from <= log.lastIndex) {
    const entries = log.entries(from, log.lastIndex + 1, SCAN_BYTES);
    for (const entry of entries) {
      if (entry.kind !== "configuration") continue;
      configurations.append({ index: entry.index, configuration: decodeConfiguration(entry.data) });
    }
    from += entries.length;
  }
  return configurations;
}
