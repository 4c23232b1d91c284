import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NO_DEBUGGER } from "../main-path.ts";
import type { SpawnedNode } from "./spawn-node.ts";

/** Reads the pid of each node that starts, and its negative when that ends. Its input ends with its parent. */
const JANITOR = `
const pids = new Set();
require("node:readline").createInterface({ input: process.stdin })
  .on("line", (pid) => (pid > 0 ? pids.add(+pid) : pids.delete(-pid)))
  .on("close", () => {
    for (const pid of pids) try { process.kill(pid, "SIGKILL"); } catch {}
    require("node:fs").rm(process.argv[1], { recursive: true, force: true, maxRetries: 10 }, () => {});
  });`;

/** A temporary folder that does not outlive this process. After `kill -9`, a small helper process removes it. */
export class ScratchFolder {
  readonly path: string;
  readonly #janitor: ChildProcess;
  readonly #janitorEnded: Promise<unknown>;

  constructor(prefix: string) {
    this.path = mkdtempSync(join(tmpdir(), prefix));
    this.#janitor = spawn(process.execPath, [NO_DEBUGGER, "--eval", JANITOR, this.path], {
      detached: true,
      env: { ...process.env, NODE_OPTIONS: "" },
      stdio: ["pipe", "ignore", "ignore"],
      windowsHide: true,
    });
    this.#janitorEnded = new Promise((resolve) =>
      this.#janitor.on("error", resolve).on("close", resolve),
    );
    this.#janitor.stdin?.on("error", () => {});
    this.#janitor.unref();
  }

  /** A node that still runs could create the folder again, so the helper kills it first. */
  usedBy({ ended, pid }: Pick<SpawnedNode, "ended" | "pid">): void {
    this.#janitor.stdin?.write(`${pid}\n`);
    void ended.then(() => this.#janitor.stdin?.write(`-${pid}\n`));
  }

  /** Call this when the nodes have ended. */
  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true });
    this.#janitor.ref();
    this.#janitor.kill("SIGKILL");
    await this.#janitorEnded;
  }
}
