import type { Socket } from "node:net";
import type { ConnectionRoom } from "@caucus/base";
import { clientNetwork } from "./client-network.ts";

/** H36: what one client may have of `max` places. An eighth, rounded down, is kept for others. */
export function clientShareOf(max: number): number {
  return max - Math.floor(max / 8);
}

/** Lets connections into a room. A client that has its share can only replace its own idle ones. */
export class ClientShares {
  readonly #room: ConnectionRoom<Socket>;
  readonly #ofClient = new Map<string, Set<Socket>>();

  constructor(room: ConnectionRoom<Socket>) {
    this.#room = room;
  }

  /** Returns false if there is no place. The connection leaves the room when it closes. */
  enter(socket: Socket): boolean {
    const client = clientNetwork(socket.remoteAddress);
    const own = this.#ofClient.get(client) ?? new Set();
    const rivals = this.hasShare(socket) ? (other: Socket): boolean => own.has(other) : undefined;
    if (!this.#room.enter(socket, rivals)) return false;
    this.#ofClient.set(client, own.add(socket));
    socket.once("close", () => this.leave(socket, client));
    return true;
  }

  leave(socket: Socket, client: string = clientNetwork(socket.remoteAddress)): void {
    const own = this.#ofClient.get(client);
    this.#room.leave(socket);
    own?.delete(socket);
    if (own?.size === 0) this.#ofClient.delete(client);
  }

  /** The number of connections that the client of this one has in the room. */
  countOf({ remoteAddress }: Socket): number {
    return this.#ofClient.get(clientNetwork(remoteAddress))?.size ?? 0;
  }

  /** Whether the other places are kept for other clients. */
  hasShare(socket: Socket): boolean {
    const { max } = this.#room.counts();
    const share = clientShareOf(max);
    return share < max && this.countOf(socket) >= share;
  }
}
