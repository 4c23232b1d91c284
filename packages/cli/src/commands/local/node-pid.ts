/**
 * Finds the process of a node. The pid file holds only a process id, as scripts expect. That proves
 * nothing, because the system may reuse the id after the node has ended. So a process counts as the
 * node only if its command line names the node's configuration file.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { systemCode } from "@caucus/cli-base";
import type { LocalNode } from "./cluster-directory.ts";

export type ProcessState =
  | { readonly kind: "running"; readonly pid: number }
  /** There is a pid file, but no process of this node with that id. */
  | { readonly kind: "stale" }
  | { readonly kind: "stopped" };

export function processStateOf(node: LocalNode): ProcessState {
  const text = pidText(node.pidPath);
  if (text === undefined) return { kind: "stopped" };
  const pid = /^\d{1,10}\s*$/.test(text) ? Number(text) : 0;
  return pid > 0 && isNode(pid, node) ? { kind: "running", pid } : { kind: "stale" };
}

/** The arguments after the program's name, by which {@link isNode} identifies the node. */
export function nodeArguments(node: LocalNode): readonly string[] {
  return ["node", "--conf", node.confPath];
}

/** Whether the process with this id is this node. False if the process has ended. */
export function isNode(pid: number, node: LocalNode): boolean {
  return `${commandLine(pid)} `.includes(` ${nodeArguments(node).join(" ")} `);
}

/** Returns false if a pid file already exists: another command has just started the node. */
export function writePid(node: LocalNode, pid: number): boolean {
  try {
    writeFileSync(node.pidPath, `${pid}\n`, { flag: "wx" });
    return true;
  } catch (thrown) {
    if (systemCode(thrown) === "EEXIST") return false;
    throw thrown;
  }
}

export function removePid(node: LocalNode): void {
  rmSync(node.pidPath, { force: true });
}

function pidText(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT") return undefined;
    throw thrown;
  }
}

/** Empty if there is no such process, or if it is a zombie. */
export function commandLine(pid: number): string {
  try {
    if (process.platform === "linux") {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trimEnd();
    }
    const stdio: ["ignore", "pipe", "ignore"] = ["ignore", "pipe", "ignore"];
    return execFileSync("ps", ["-ww", "-p", String(pid), "-o", "args="], { stdio })
      .toString("utf8")
      .trim();
  } catch {
    return "";
  }
}
