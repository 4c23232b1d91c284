/**
 * The messages that a node with a configuration file of `raft-cluster` prints while it starts, as
 * that system does. None is printed before it is true. The HTTP server starts before
 * there is a cluster, because the nodes may need its port to form one. The line that announces the
 * server comes later, when clients can write.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Sources } from "@caucus/cli-base";
import type { Formation } from "@caucus/node";
import type { MemberSettings, StartProgress } from "./options/settings.ts";

export interface StartupMessages {
  /** Called before anything is opened. `url` is that of the API; default: plain HTTP. */
  begin(url?: string): void;
  /** Follows a started member until everything is printed, or `signal` is aborted. */
  follow(progress: () => StartProgress, signal: AbortSignal): Promise<void>;
  /** Called before the member stops. */
  stopping(): void;
  stopped(): void;
}

const POLL_MS = 20;

/** Its files have `raft_addr`, or that address in the section `raft`. Our own name is `rpc_addr`. */
export function isOfRaftCluster({ rpcAddr }: Sources): boolean {
  return rpcAddr?.kind === "file" && rpcAddr.key.startsWith("raft");
}

/** `say` is called with one line at a time, including empty ones. */
export function createStartupMessages(
  settings: MemberSettings,
  say: (line: string) => void,
): StartupMessages {
  const sayAll = (lines: readonly string[]): void => {
    for (const line of lines) say(line);
  };
  let apiUrl = `http://${settings.addresses.api}`;
  return {
    begin(url = apiUrl): void {
      apiUrl = url;
      sayAll([...configurationLines(settings), "", "Creating Raft node..."]);
    },
    async follow(progress, signal): Promise<void> {
      sayAll(["✓ Raft node created successfully!", ""]);
      const steps = new FormationSteps(say);
      // Don't ask a stopping member for its progress: its storage is closed.
      while (!signal.aborted && !steps.follow(progress())) await sleep(POLL_MS);
      if (signal.aborted) return;
      say("Waiting for initial log to be committed...");
      while (!signal.aborted && !progress().hasCommitted) await sleep(POLL_MS);
      if (signal.aborted) return;
      sayAll(["✓ Initial log committed successfully!", "", ...serverLines(apiUrl, settings)]);
    },
    stopping(): void {
      sayAll(["", "Shutting down Raft node..."]);
    },
    stopped(): void {
      sayAll(["✓ Raft node shutdown successfully!", "Server shutdown complete!"]);
    },
  };
}

/** Prints each step of forming the cluster once. */
class FormationSteps {
  readonly #say: (line: string) => void;
  #said: Formation["kind"] | undefined;

  constructor(say: (line: string) => void) {
    this.#say = say;
  }

  /** Returns true once the node belongs to a cluster and this has been printed. */
  follow({ formation, hasCluster, isRestart }: StartProgress): boolean {
    if (isRestart) {
      this.#say("✓ Cluster already initialized");
      this.#say("");
      return true;
    }
    if (formation.kind === "created") {
      this.#step({ ...formation, kind: "creating" });
      this.#say("✓ Cluster initialized successfully!");
      this.#say("");
      return true;
    }
    if (formation.kind === "looking" && !hasCluster) return false;
    this.#step(formation);
    return hasCluster && formation.kind !== "creating";
  }

  #step(formation: Formation): void {
    if (formation.kind === this.#said) return;
    this.#said = formation.kind;
    this.#say(
      "voters" in formation
        ? `Initializing ${formation.voters}-node cluster...`
        : "Waiting for cluster to be ready...",
    );
  }
}

function configurationLines(settings: MemberSettings): string[] {
  const { addresses, node } = settings;
  const { bootstrap = false, dataDirectory = "(memory)", join = [], label } = node;
  return [
    "Configuration loaded:",
    `  node_id: ${label}`,
    `  raft_addr: ${addresses.rpc}`,
    `  http_addr: ${addresses.api}`,
    `  data_path: ${dataDirectory}`,
    `  single: ${bootstrap}`,
    `  join: [${join.map((address) => JSON.stringify(address)).join(", ")}]`,
  ];
}

function serverLines(url: string, { http }: MemberSettings): string[] {
  const dialect = [
    `  GET  ${url}/get?key=<key>    - Get a value by key`,
    `  POST ${url}/set             - Set a key-value pair`,
    `  POST ${url}/delete          - Delete a key`,
  ];
  return [
    `HTTP server listening on ${url}`,
    "",
    "Available endpoints:",
    ...(http.dialects?.includes("raft-cluster") === true ? dialect : []),
    `  GET  ${url}/health          - Health check`,
    `  GET  ${url}/metrics         - Cluster metrics`,
    "",
    "Press Ctrl+C to shutdown...",
  ];
}
