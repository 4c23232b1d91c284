import { readClientAddress, readStateLevel, STATE_LEVEL } from "@caucus/kv";
import { type MemberContext, type MemberJob, submitAsMember } from "./member-job.ts";

const RETRY_MS = 250;

/** Records where this member serves the etcd API. The address changes only with a restart. */
export class ClientAddressKeeper implements MemberJob {
  readonly #parts: MemberContext;

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { gossip, raft, self, signal, sleep, state } = this.#parts;
    while (!signal.aborted) {
      await sleep(RETRY_MS);
      if (signal.aborted || !raft.status().lag.isCaughtUp) continue;
      if (readStateLevel(state) < STATE_LEVEL.clientAddresses) continue;
      const address = gossip().find(({ isSelf }) => isSelf)?.etcdAddress ?? "";
      if (readClientAddress(state, self.key) === address) return;
      const command = { kind: "set-client-address", member: self.key, address } as const;
      await submitAsMember(this.#parts, command, true);
    }
  }
}
