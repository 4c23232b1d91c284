import { readdirSync, readFileSync } from "node:fs";
import { eventually } from "@caucus/base/testing";
import type { NodeProcess, SmallDisk } from "@caucus/cli/testing";

/** Sends SIGSTOP, and resolves when no thread is in a system call any more. */
export async function pause(node: NodeProcess): Promise<void> {
  const threads = `/proc/${node.pid}/task`;
  const hasStopped = (thread: string): boolean =>
    /^State:\s+T/m.test(readFileSync(`${threads}/${thread}/status`, "latin1"));
  node.signal("SIGSTOP");
  await eventually("all threads have stopped", () => readdirSync(threads).every(hasStopped));
}

/**
 * Makes the disk read-only while the node is paused. A sync that was under way would fail with an I/O
 * error instead, after which a node rightly exits.
 */
export async function turnReadOnlyBetweenSyncs(disk: SmallDisk, node: NodeProcess): Promise<void> {
  try {
    await pause(node);
    disk.turnReadOnly();
  } finally {
    node.signal("SIGCONT");
  }
}
