/** A node that a program runs as its child. It keeps its addresses and its data through restarts. */
import { CaucusError, parseAddress } from "@caucus/base";
import { EXIT_CODES, optionName, withoutOwnVariables } from "@caucus/cli-base";
import { accessOptions } from "@caucus/cli-base/client";
import { type Client, createClient } from "@caucus/client";
import type { NodeFlags } from "@caucus/daemon/options";
import { onHandledSignal } from "./interruption.ts";
import type { Refused } from "./resolve-options.ts";
import { type NodeExit, type SpawnedNode, spawnNode } from "./spawn-node.ts";
import { type WaitOptions, waitFor, whyNotForwarding, whyNotReady } from "./waiting.ts";

/** After its parent was killed, a node holds its ports and its directory for a moment. */
const IN_USE_SECONDS = 3;
/** The client of an agent replaces its token when that has expired. */
const AGENT_TOKEN_TTL_MS = 3_600_000;

/** The options of `caucus node`, with `dataDir` for `--data-dir` and so on. */
export type StartNodeOptions = {
  readonly [Name in Exclude<keyof NodeFlags, Refused>]?: NodeFlags[Name] | undefined;
} & {
  /** Called with each line of the log, which is JSON unless `logFormat` says otherwise. Default: dropped. */
  readonly onLog?: ((line: string, id: number | undefined) => void) | undefined;
};

export interface ChildNode extends AsyncDisposable {
  /** Undefined for an agent. */
  readonly id: number | undefined;
  /** The URL of our API, Consul's and the dashboard, and its two parts. */
  readonly endpoint: string;
  readonly host: string;
  readonly port: number;
  /** `host:port` of the endpoint. */
  readonly address: string;
  /** The URL of etcd's API, and the `host:port` of DNS. Undefined if the node does not serve that. */
  readonly etcdEndpoint: string | undefined;
  readonly dnsAddress: string | undefined;
  /**
   * A client of this node alone. With the cluster's secret, it is root. An agent takes only tokens, so its
   * client gets an admin's token from `seed` at its first call.
   */
  readonly client: Client;
  /** Undefined while no process runs. */
  readonly pid: number | undefined;
  /** Resolves when the current process has ended, for whatever reason. */
  readonly ended: Promise<NodeExit>;
  /** Resolves once the node serves requests, for which it needs a majority of its cluster. */
  ready(options?: WaitOptions): Promise<void>;
  /** Ends the process, by default like a crash. The data stays for `restart`. */
  kill(signal?: "SIGKILL" | "SIGTERM"): Promise<void>;
  /** Stops the process if it runs, and resolves once a new one listens. */
  restart(): Promise<void>;
  /** Ends the node for good. Its own temporary folder is removed. */
  stop(): Promise<void>;
}

export interface NodeOwner {
  spawned(node: SpawnedNode): void;
  stopped(): Promise<void>;
}

/** Takes resolved options, and resolves once the node listens. */
export async function launchNode(options: StartNodeOptions, owner: NodeOwner): Promise<ChildNode> {
  const { onLog, ...flags } = options;
  const { id } = flags;
  const name = id === undefined ? "the agent" : `node ${id}`;
  const spawning = {
    args: argumentsOf(flags),
    environment: withoutOwnVariables(process.env),
    isDetached: true,
    onLine: (line: string): void => onLog?.(line, id),
  };
  let current: SpawnedNode;
  const start = async (): Promise<string> => {
    for (const endSeconds = process.uptime() + IN_USE_SECONDS; ; ) {
      current = spawnNode(spawning);
      void current.ended.then(onHandledSignal(current.unref));
      owner.spawned(current);
      const url = await current.listening;
      if (url !== undefined) return reachable(url);
      const exit = await current.ended;
      if (!exit.message.includes("in use") || process.uptime() > endSeconds)
        throw await errorOf(`${name} can't start`, exit);
    }
  };
  const kill = async (signal: NodeJS.Signals): Promise<void> => {
    current.signal(signal);
    // A test may have frozen it.
    if (process.platform !== "win32") current.signal("SIGCONT");
    await current.ended;
  };
  const endpoint = await start();
  const { withOwnAddresses } = await import("@caucus/daemon/options");
  const own = await withOwnAddresses(flags);
  const [dnsAddr, etcdAddr] = [own.dnsAddr?.split(",")[0], own.etcdAddr?.split(",")[0]];
  const [scheme, address = ""] = endpoint.split("://");
  const { host = "", port = 0 } = parseAddress(address) ?? {};
  const client = clientFor([endpoint], flags);
  const inTurn = oneAfterAnother();
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopping ??= inTurn(() => kill("SIGTERM").then(() => owner.stopped()));
    return stopping;
  };
  const look = async (): Promise<string | undefined> => {
    if (current.exit !== undefined) throw await errorOf(`${name} has ended`, current.exit);
    const isAgent = id === undefined && Boolean(flags.seed?.length);
    return (
      (await whyNotReady(client, [endpoint])) ?? (isAgent ? whyNotForwarding(client) : undefined)
    );
  };
  return {
    id,
    endpoint,
    host,
    port,
    address,
    etcdEndpoint: etcdAddr && etcdUrl(`${scheme}://${etcdAddr}`, flags),
    dnsAddress: dnsAddr,
    client: id === undefined ? agentClientFor(client, endpoint, flags) : client,
    get pid(): number | undefined {
      return current.exit === undefined ? current.pid : undefined;
    },
    get ended(): Promise<NodeExit> {
      return current.ended;
    },
    ready: (waiting) => waitFor<undefined>(`${name} was not ready`, look, waiting),
    kill: (signal = "SIGKILL") => inTurn(() => kill(signal)),
    async restart() {
      if (stopping !== undefined)
        throw new CaucusError(
          "conflict",
          `${name} was stopped for good; use kill() before restart()`,
        );
      await inTurn(() => kill("SIGTERM").then(start));
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

export function clientFor(endpoints: readonly string[], { secretFile }: StartNodeOptions): Client {
  const access = endpoints[0]?.startsWith("https:") ? accessOptions({ secretFile }) : {};
  return createClient({ endpoints, ...access });
}

/** `plain` serves the probe of health, which needs no token and must work without members. */
function agentClientFor(plain: Client, endpoint: string, flags: StartNodeOptions): Client {
  const { secretFile, securityMode, seed = [] } = flags;
  if (!secretFile || securityMode === "mixed" || seed.length === 0) return plain;
  if (!endpoint.startsWith("https:")) return plain;
  const token = async (): Promise<string> => {
    const members = clientFor(
      seed.map((address) => `https://${address}`),
      flags,
    );
    const wanted = { name: "start-node", roles: ["admin"], ttlMs: AGENT_TOKEN_TTL_MS };
    return (await members.auth.createToken(wanted)).token;
  };
  const client = createClient({ endpoints: [endpoint], ...accessOptions({ secretFile }), token });
  return { ...client, health: plain.health };
}

export function argumentsOf(flags: Omit<StartNodeOptions, "onLog">): string[] {
  return Object.entries(flags).flatMap(([field, given]: [string, unknown]) =>
    [given ?? []].flat().map((value) => `--${optionName(field)}=${value}`),
  );
}

async function errorOf(what: string, exit: NodeExit): Promise<CaucusError> {
  const { inCallersSpelling } = await import("./resolve-options.ts");
  const code = exit.code === EXIT_CODES.usage.code ? "invalid_argument" : "unavailable";
  return new CaucusError(code, `${what}: ${inCallersSpelling(exit.message)}`, { cause: exit });
}

function reachable(url: string): string {
  return url.replace(/\/\/(0\.0\.0\.0|\[::\]):/, "//127.0.0.1:");
}

/** grpc-js sends an IP address as the server name of TLS, which Node.js refuses. Our own certificates have a name too. */
function etcdUrl(url: string, { tlsCertFile }: StartNodeOptions): string {
  const own = reachable(url);
  return tlsCertFile
    ? own
    : own.replace(/^https:\/\/(127\.0\.0\.1|\[::1\]):/, "https://localhost:");
}

/** A stop during a restart must end the new process, not the old one. */
function oneAfterAnother(): (step: () => Promise<unknown>) => Promise<void> {
  let last: Promise<unknown> = Promise.resolve();
  return async (step) => {
    last = last.then(step, step);
    await last;
  };
}
