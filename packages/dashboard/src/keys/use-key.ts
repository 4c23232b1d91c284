/** Follows one key. */
import { CaucusError, type ErrorCode } from "@caucus/client";
import { useSession } from "../parts/session.ts";
import { type Live, onChange, pause, useLive } from "../parts/use-live.ts";
import type { Version } from "./guarded-writes.ts";

const WITHOUT_QUORUM: readonly ErrorCode[] = ["no_leader", "timeout", "unavailable"];
const RETRY_MS = 2_000;

export interface KeyState {
  readonly revision: number;
  readonly current: Version | undefined;
  /** The newest that this page has seen, also if the key has been deleted since. */
  readonly last: Version | undefined;
  /** Whether it is from the node's own copy, because the cluster does not answer. */
  readonly isLocal: boolean;
}

export function useKey(key: string): Live<KeyState> {
  const { client } = useSession();
  const load = async (signal: AbortSignal, before: KeyState | undefined): Promise<KeyState> => {
    const stateOf = (
      revision: number,
      current: Version | undefined,
      isLocal: boolean,
    ): KeyState => ({
      revision,
      current,
      last: current ?? before?.last,
      isLocal,
    });
    try {
      // A get does not tell the revision from which to watch.
      const { revision } = await client.retention({ signal });
      return stateOf(revision, await client.bytes().get(key, { signal }), false);
    } catch (thrown) {
      if (!WITHOUT_QUORUM.includes(CaucusError.from(thrown).code)) throw thrown;
      return stateOf(0, await client.bytes().readLocal(key, { signal }), true);
    }
  };
  const changed = onChange(client, { key });
  return useLive(
    load,
    (signal, state) => (state.isLocal ? pause(RETRY_MS, signal) : changed(signal, state)),
    [key],
  );
}
