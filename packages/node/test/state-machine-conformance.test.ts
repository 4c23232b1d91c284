import { encodeEnvelope, listRecords } from "@caucus/kv";
import type { SnapshotInstall } from "@caucus/raft";
import { testStateMachine } from "@caucus/raft/testing";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine } from "../src/replica/kv-state-machine.ts";

testStateMachine("KvStateMachine", () => {
  const { stateStore, logStore, close } = openMemoryStorage({ label: 1 });
  const write = (install?: SnapshotInstall): Promise<void> =>
    new Promise((resolve, reject) => {
      const hardState = { term: 1, vote: undefined };
      logStore.write({ hardState, entries: [], install }, (error) =>
        error === undefined ? resolve() : reject(error),
      );
    });
  return {
    machine: new KvStateMachine(stateStore),
    command(number) {
      const key = Uint8Array.of(number);
      const command = { kind: "put", key, value: key } as const;
      return encodeEnvelope({ session: undefined, leaderTimeMs: 1_000, command });
    },
    state: () => listRecords(stateStore, { from: new Uint8Array(0), to: undefined, limit: 100 }),
    writeLog: () => write(),
    install: write,
    close,
  };
});
