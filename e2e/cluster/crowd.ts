import { connect, type Socket } from "node:net";
import type { Endpoint } from "@caucus/cli/testing";

/** For each connection of a crowd. Faster, a large crowd would take all the time of the machine. */
const REOPEN_MS = 3;

/** Keep-alive connections that send one request each, and are reopened when they are cut. */
export class Crowd {
  readonly #endpoint: Endpoint;
  readonly #sockets: Set<Socket> = new Set();
  readonly #reopenMs: number;
  #hasLeft = false;
  answers = 0;

  constructor(endpoint: Endpoint, size: number) {
    this.#endpoint = endpoint;
    this.#reopenMs = REOPEN_MS * size;
    for (let count = 0; count < size; count++) this.#open();
  }

  leave(): void {
    this.#hasLeft = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #open(): void {
    if (this.#hasLeft) return;
    const [host, port] = this.#endpoint.apiAddress.split(":");
    const socket = connect(Number(port), host);
    this.#sockets.add(socket);
    socket.on("error", () => {});
    socket.once("data", () => void this.answers++);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      setTimeout(() => this.#open(), this.#reopenMs);
    });
    socket.write("GET /api/read/a HTTP/1.1\r\nHost: localhost\r\n\r\n");
  }
}
