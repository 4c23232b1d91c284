/** Requests that look at no key and change none, for trials that only need an entry or an answer. */
import { encodeUtf8 } from "@caucus/base";
import type { RaftProcess } from "./raft-process.ts";

/** Calls `answered` if the entry is applied in time. By default, it hardly waits. */
export function write(leader: RaftProcess | undefined, timeoutMs = 1, answered?: () => void): void {
  const command = { kind: "delete", key: encodeUtf8("never written") } as const;
  leader?.enter(() =>
    leader.write(command, undefined, timeoutMs, ({ kind }) => kind === "applied" && answered?.()),
  );
}

/** Calls `answered` if the linearizable read succeeds in time. */
export function read(
  node: RaftProcess | undefined,
  timeoutMs: number,
  answered?: () => void,
): void {
  node?.enter(() =>
    node.read(
      () => true,
      timeoutMs,
      (seen) => seen && answered?.(),
    ),
  );
}
