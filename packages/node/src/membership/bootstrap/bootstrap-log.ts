import { type Command, encodeEnvelope } from "@caucus/kv";
import {
  createInitialBatch,
  EMPTY_CONFIGURATION,
  INITIAL_LOG_STATE,
  type LogState,
  type LogStore,
  type Member,
} from "@caucus/raft";

/**
 * The first membership policy of a cluster created by `--bootstrap` or `--bootstrap-expect`. As
 * part of the initial log, it is in force before the first request.
 */
const AUTOMATIC: Command = {
  kind: "set-membership-policy",
  automatic: true,
  pause: [],
  readmit: [],
};

/** What a new cluster starts with in addition to its members. */
export interface InitialSettings {
  /** Whether membership is automatic. */
  readonly automatic: boolean;
  /** The first state level. Every founding member must know it. */
  readonly stateLevel: number;
}

/**
 * Writes the first entries of a new cluster into an empty log. Once they are durable, resolves to
 * the state of the log.
 */
export function bootstrapLog(
  logStore: LogStore,
  members: readonly Member[],
  { automatic, stateLevel }: InitialSettings,
): Promise<LogState> {
  const keys = members.map((member) => member.key);
  const commands: readonly Command[] = [
    { kind: "report-state-level", level: stateLevel, members: keys },
    { kind: "raise-state-level", level: stateLevel, members: keys },
    ...(automatic ? [AUTOMATIC] : []),
  ];
  const batch = createInitialBatch(
    {
      ...EMPTY_CONFIGURATION,
      voters: keys,
      members: [...members].sort((a, b) => a.label - b.label),
    },
    commands.map((command) => encodeEnvelope({ leaderTimeMs: 0, session: undefined, command })),
  );
  return new Promise((resolve, reject) => {
    logStore.write(batch, (error) => {
      const lastIndex = batch.entries.length;
      if (error === undefined) resolve({ ...INITIAL_LOG_STATE, lastIndex });
      else reject(error);
    });
  });
}
