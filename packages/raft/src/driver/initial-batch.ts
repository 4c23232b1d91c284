import { assert } from "@caucus/base";
import type { Configuration } from "../core/configuration.ts";
import { copyBytes } from "../core/given-bytes.ts";
import { encodeConfiguration } from "../wire/configuration-codec.ts";
import type { LogBatch, LogState } from "./ports.ts";

/**
 * Creates the first batch for the empty log store of the node that creates a cluster. The other
 * initial members start with an empty log: they receive the configuration and the cluster's initial
 * commands in the leader's first appends.
 */
export function createInitialBatch(
  configuration: Configuration,
  commands: readonly Uint8Array[] = [],
): LogBatch {
  assert(configuration.voters.length > 0, "a new cluster must have at least one voter");
  const data = encodeConfiguration(configuration);
  return {
    hardState: { term: 1, vote: undefined },
    entries: [
      { index: 1, term: 1, kind: "configuration", data },
      ...commands.map((command, place) => ({
        index: place + 2,
        term: 1,
        kind: "command" as const,
        data: copyBytes("a command", command),
      })),
    ],
    install: undefined,
  };
}

/** The state of a new log store once the initial batch, without commands, is durable. */
export const INITIAL_LOG_STATE: LogState = {
  hardState: { term: 1, vote: undefined },
  compactedIndex: 0,
  compactedTerm: 0,
  lastIndex: 1,
};
