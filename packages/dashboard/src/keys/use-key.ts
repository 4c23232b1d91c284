/** Follows one key. */
import { CaucusError } from "@caucus/client";
import { useSession } from "../parts/session.ts";
import { type Live, onChange, pause, useLive, WITHOUT_QUORUM } from "../parts/use-live.ts";
import type { Version } from "./guarded-writes.ts";

const RETRY_MS = 2_000;

export interface KeyState {
  readonly revision: number;
  readonly current: Version | undefined;
  /** Whether it is from the node's own copy, because the cluster does not answer. */
  readonly isLocal: boolean;
}

export function useKey(key: string): Live<KeyState> {
  const { client } = useSession();
  const load = async (signal: AbortSignal): Promise<KeyState> => {
    try {
      // A get does not tell the revision from which to watch.
      const { revision } = await client.retention({ signal });
      return { revision, current: await client.bytes().get(key, { signal }), isLocal: false };
    } catch (thrown) {
      if (!WITHOUT_QUORUM.includes(CaucusError.from(thrown).code)) throw thrown;
      const current = await client.bytes().readLocal(key, { signal });
      return { revision: 0, current, isLocal: true };
    }
  };
  const changed = onChange(client, { key });
  return useLive(
    load,
    (signal, state) => (state.isLocal ? pause(RETRY_MS, signal) : changed(signal, state)),
    [key],
  );
}

export interface OfKey {
  readonly name: string;
  readonly live: Live<KeyState>;
}

/** What a change of the key is planned from. */
export async function currentOf(live: Live<KeyState>): Promise<Version | undefined> {
  const { current, isLocal } = await live.loadNow();
  if (isLocal)
    throw new CaucusError("unavailable", "the cluster does not confirm this key's value");
  return current;
}
