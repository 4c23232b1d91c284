/** Makes empty storage the only voter of a new cluster that has the state of an old one. */

import { randomBytes } from "node:crypto";
import { promisify } from "node:util";
import {
  finishSlice,
  openDeletion,
  PendingState,
  readCounters,
  restoreState,
  type StateInstall,
  type StateRecord,
  writeAppliedPosition,
  writeStoredConfiguration,
} from "@caucus/kv";
import { EMPTY_CONFIGURATION, type LogBatch, type SnapshotMeta } from "@caucus/raft";
import { encodeConfiguration } from "@caucus/raft/internal";
import type { OpenedStorage } from "@caucus/storage";

/**
 * The node records its address when it starts, like any that has moved. An address of the old cluster
 * would make it pass for the node that is there.
 */
const NO_ADDRESS = "not-started.invalid:1";

export interface NewCluster {
  readonly cluster: string;
  readonly label: number;
  readonly revision: number;
  /** How many tokens it has taken over. */
  readonly tokens: number;
  /** Whether its nodes need a secret. Any will do. */
  readonly isSecured: boolean;
}

type Position = Pick<SnapshotMeta, "index" | "term">;

/** Call `put` for all records, then `install`, then `finish`. */
export class ClusterBuilder {
  readonly #storage: OpenedStorage;
  readonly #generation: StateInstall;
  #stored: Promise<void> | undefined;
  #term = 0;

  constructor(storage: OpenedStorage) {
    this.#storage = storage;
    this.#generation = storage.stateStore.beginInstall();
  }

  /** Resolves once the records before these are stored, so that reading and writing overlap. */
  async put(records: readonly StateRecord[]): Promise<void> {
    await this.#stored;
    this.#stored = promisify(this.#generation.put).call(this.#generation, records);
    // The next call, or `install`, reports a failure.
    this.#stored.catch(() => {});
  }

  /**
   * Installs the records like a snapshot from a leader. The log begins after `position`, so members
   * that join are sent a snapshot too.
   */
  async install({ index, term }: Position): Promise<void> {
    const { label, memberKey: key } = this.#storage.identity.current;
    const self = { key, label, rpcAddress: NO_ADDRESS, apiAddress: NO_ADDRESS };
    const configuration = { ...EMPTY_CONFIGURATION, voters: [key], members: [self] };
    const meta = { index, term, configuration, configurationIndex: index };
    const generation = this.#generation;
    await this.#stored;
    await promisify(generation.seal).call(generation);
    this.#term = term;
    await this.sync({ meta, generation, discard: () => generation.discard() });
    await this.change((state) => {
      writeAppliedPosition(state, meta);
      writeStoredConfiguration(state, { index, data: encodeConfiguration(configuration) });
    });
  }

  /** Changes the installed state, durably. */
  async change<Result>(change: (state: PendingState) => Result): Promise<Result> {
    const { stateStore } = this.#storage;
    const state = new PendingState(stateStore);
    const result = change(state);
    stateStore.write(state.changes());
    await this.sync();
    return result;
  }

  /** N356: carries out a deletion that was open in the old state. */
  async finishDeletion(signal?: AbortSignal): Promise<void> {
    while (openDeletion(this.#storage.stateStore) !== undefined) {
      signal?.throwIfAborted();
      await this.change(finishSlice);
    }
  }

  async finish(origin: string, revokesTokens: boolean, signal?: AbortSignal): Promise<NewCluster> {
    await this.finishDeletion(signal);
    const { identity, stateStore } = this.#storage;
    const tokens = await this.change((state) =>
      restoreState(state, { origin, revokesTokens, nowMs: Date.now() }),
    );
    const cluster = randomBytes(16).toString("hex");
    await identity.joinCluster(cluster);
    const { auth, revision } = readCounters(stateStore);
    return { cluster, label: identity.current.label, revision, tokens, isSecured: auth.isRequired };
  }

  /** Resolves once the writes that the disk has been given are durable. */
  sync(install?: LogBatch["install"]): Promise<void> {
    const { logStore } = this.#storage;
    return promisify(logStore.write).call(logStore, {
      hardState: { term: this.#term, vote: undefined },
      entries: [],
      install,
    });
  }
}
