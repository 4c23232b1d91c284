import { readdir } from "node:fs/promises";
import { everySecond, type Logger } from "@caucus/base";
import type { EtcdServer } from "@caucus/etcd";
import type { HttpServer } from "@caucus/http";
import type { RunningNode } from "@caucus/node";
import { connectionShares, filesLimit, RAISE_LIMIT } from "./machine/open-files.ts";

/** Of the files that connections may have, agents without gossip leave a quarter to clients. */
const FLEET_SHARE = 0.75;

export interface OpenFilesWatchOptions {
  readonly filesMax: number;
  /** How many client connections the operator allows. */
  readonly clientsMax: number;
  readonly http: Pick<HttpServer, "connections">;
  /** Its clients get half of the places. */
  readonly etcd?: Pick<EtcdServer, "connections"> | undefined;
  /** Undefined for a node without Raft. */
  readonly node: Pick<RunningNode, "connections"> | undefined;
  readonly logger: Logger;
}

/**
 * N69: keeps connections within the limit on open files. The database opens more files as it grows,
 * so idle client connections are closed to make room.
 */
export class OpenFilesWatch {
  readonly #options: OpenFilesWatchOptions;
  readonly stop: () => void;
  /**
   * The number of open files, except connections of HTTP clients, connections whose protocol is not
   * yet known, and gRPC connections of non-members.
   */
  #used = 0;
  #hasWarned: boolean = false;

  constructor(options: OpenFilesWatchOptions) {
    this.#options = options;
    this.stop = everySecond(() => void this.look());
  }

  /** Warns when the limit leaves room for only one client. */
  warnings(): readonly string[] {
    const { filesMax } = this.#options;
    if (connectionShares(filesMax, this.#used).clients > 1) return [];
    const what = `this process can have ${filesMax} open files, and needs ${this.#used} even without clients`;
    return [
      `${what}. It stops if storage can't open another file. The limit is low: ${RAISE_LIMIT}`,
    ];
  }

  /** Counts open files and adjusts the connection limits. */
  async look(): Promise<void> {
    const { clientsMax, etcd, filesMax, http, node } = this.#options;
    const open = await countOpenFiles(filesMax);
    if (open === undefined) return;
    const { fleet, http: clients, undecided } = http.connections.counts();
    const strangers = node?.connections.counts().grpc.open ?? 0;
    this.#used =
      open - clients.open - undecided.open - strangers - (etcd?.connections.counts().open ?? 0);
    const shares = connectionShares(filesMax, this.#used);
    const ports = etcd === undefined ? 1 : 2;
    const places = Math.min(clientsMax, Math.ceil(shares.clients / ports));
    const isLow = places < clientsMax;
    // The port of etcd also needs files for connections whose protocol it does not know yet.
    const ofEtcd = isLow ? Math.ceil((8 * places) / 9) : places;
    // The ports share the files that their clients can't use, for crowds of new connections.
    const spare = Math.max(0, Math.floor(shares.clients / ports) - places);
    etcd?.connections.setMax(ofEtcd, Math.max(Math.ceil(ofEtcd / 8), spare));
    node?.connections.setStrangersMax(shares.others);
    http.connections.setMax({
      clients: places,
      newcomers: shares.others + spare,
      fleet: Math.max(1, Math.floor(FLEET_SHARE * (shares.clients + (fleet?.open ?? 0)))),
      limit: isLow ? filesLimit(filesMax) : "connections_max",
    });
    // If less than half of the reserve is left, cut clients, even in mid-request. That is better
    // than losing the node.
    const missing = open + Math.ceil(shares.others / 2) - filesMax;
    if (missing > 0) http.connections.cut(missing);
    if (isLow) this.#warn(places);
  }

  #warn(clients: number): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const { clientsMax, filesMax, logger } = this.#options;
    logger.warn(
      `connections_max is lowered from ${clientsMax} to ${clients}: this process can have ${filesMax} open files, and needs ${this.#used} even without clients. To allow more connections, ${RAISE_LIMIT}`,
    );
  }
}

/** Undefined if the system does not report the number. */
async function countOpenFiles(filesMax: number): Promise<number | undefined> {
  try {
    return (await readdir("/dev/fd")).length;
  } catch (thrown) {
    // Counting opens a file too, so EMFILE means that the limit is reached.
    return (thrown as NodeJS.ErrnoException).code === "EMFILE" ? filesMax : undefined;
  }
}
