import { join } from "node:path";
import { CaucusError } from "@caucus/base";
import { PortBlock } from "@caucus/base/port-block";
import { type ChildNode, launchNode, type NodeOwner, type StartNodeOptions } from "./child-node.ts";
import { ScratchFolder } from "./scratch-folder.ts";
import type { SpawnedNode } from "./spawn-node.ts";
import { type WaitOptions, waitForStarts, waitProblems } from "./waiting.ts";

/** The least that a node takes. A temporary one need not outlast a full disk. */
const RESERVE_BYTES: number = 16 * 1_024 * 1_024;

/**
 * Resolves once the node listens; `ready()` waits for its cluster. With `seed` and without `id` it is an
 * agent. If no option names a cluster, it makes one of its own. `timeoutMs` has no default here.
 * @throws CaucusError `invalid_argument` for a wrong option, or `unavailable` with the node's own error
 */
export async function startNode(given: StartNodeOptions & WaitOptions = {}): Promise<ChildNode> {
  waitProblems(given).refuse();
  const { signal, timeoutMs = Infinity, ...flags } = given;
  const { resolveOptions } = await import("./resolve-options.ts");
  const options: StartNodeOptions = resolveOptions(flags, ["timeoutMs", "signal"]);
  if (options.id !== undefined && options.dataDir === undefined && options.storage !== "memory")
    throw new CaucusError(
      "invalid_argument",
      'id needs dataDir, where the member keeps its data, or storage: "memory" if that may be lost',
    );
  signal?.throwIfAborted();
  const { bootstrap, bootstrapExpect, join: others, seed } = options;
  const isAlone =
    !others?.length && !seed?.length && bootstrapExpect === undefined && bootstrap !== false;
  const alone = isAlone ? { id: 1, bootstrap: true, gossipLookMs: 0 } : {};
  const home = new NodeHome();
  try {
    const start = launchNode(await home.complete(withDefaults(options, alone)), home);
    await waitForStarts("the node has not started", [start], { signal, timeoutMs });
    return await start;
  } catch (thrown) {
    await home.stopped();
    throw thrown;
  }
}

/** The free ports and the temporary folder of some nodes. Each is taken when a node first lacks it. */
export class NodeHome implements NodeOwner {
  readonly #running = new Set<SpawnedNode>();
  #isStopped = false;
  #ports: PortBlock | undefined;
  #folder: ScratchFolder | undefined;

  /** Call this for one node after another. */
  async complete(given: StartNodeOptions): Promise<StartNodeOptions> {
    const { apiAddr, dataDir, id, listen, rpcAddr, secretFile, storage } = given;
    const hasDnsRights = given.dnsRole || given.dnsTokenFile || given.dnsAnonymous;
    let options = given;
    if ((listen ?? apiAddr ?? rpcAddr) === undefined) {
      this.#ports ??= await PortBlock.claim();
      const port = await this.#ports.take(3);
      options = withDefaults(options, {
        listen: `127.0.0.1:${port}`,
        etcdAddr: id === undefined ? undefined : `127.0.0.1:${port + 1}`,
        dnsAddr: secretFile && !hasDnsRights ? undefined : `127.0.0.1:${port + 2}`,
      });
    }
    if (id === undefined || dataDir !== undefined || storage === "memory") return options;
    return withDefaults(options, {
      dataDir: join(this.folder(), `node-${id}`),
      diskReserveBytes: RESERVE_BYTES,
    });
  }

  folder(prefix = "caucus-nodes-"): string {
    this.#folder ??= new ScratchFolder(prefix);
    return this.#folder.path;
  }

  spawned(node: SpawnedNode): void {
    // A start that was given up may just have tried again for a port that was in use.
    if (this.#isStopped) node.signal("SIGKILL");
    this.#folder?.usedBy(node);
    this.#running.add(node);
    void node.ended.then(() => this.#running.delete(node));
  }

  signal(signal: NodeJS.Signals): void {
    for (const node of this.#running) node.signal(signal);
  }

  /** With `graceMs`, the nodes have that long to stop in order before they are killed. */
  async stopped(graceMs = 0): Promise<void> {
    this.#isStopped = true;
    this.signal(graceMs === 0 ? "SIGKILL" : "SIGTERM");
    const limit = setTimeout(() => this.signal("SIGKILL"), graceMs);
    await Promise.all([...this.#running].map(({ ended }) => ended));
    clearTimeout(limit);
    await Promise.all([this.#ports?.release(), this.#folder?.remove()]);
  }
}

/** An option that is undefined counts as left out. */
export function withDefaults(
  options: StartNodeOptions,
  defaults: StartNodeOptions,
): StartNodeOptions {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return { ...defaults, ...Object.fromEntries(given) };
}
