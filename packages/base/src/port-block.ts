/**
 * Ports for nodes on loopback. When the system chooses (port 0), it picks from the range that outgoing
 * connections use, so a port that was free a moment ago may be taken when the node starts or restarts.
 * These ports lie below that range, in blocks that processes claim.
 */
import { createSocket } from "node:dgram";
import { createServer, type Server } from "node:net";

const FIRST_PORT = 12_000;
/** Linux gives outgoing connections ports from 32,768 up; other systems start higher. */
const END_PORT = 32_000;
const BLOCK_PORTS = 200;
const BLOCKS: number = (END_PORT - FIRST_PORT) / BLOCK_PORTS;

/** The claim is the block's last port, which is held until `release` or the end of the process. */
export class PortBlock {
  readonly #first: number;
  readonly #claim: Server;
  #nextOffset = 0;

  private constructor(first: number, claim: Server) {
    this.#first = first;
    this.#claim = claim;
  }

  /** At random, so that a client of an earlier cluster hardly finds a later one. */
  static async claim(): Promise<PortBlock> {
    const start = Math.floor(Math.random() * BLOCKS);
    for (let attempt = 0; attempt < BLOCKS; attempt++) {
      const first = FIRST_PORT + ((start + attempt) % BLOCKS) * BLOCK_PORTS;
      const claim = await listen(first + BLOCK_PORTS - 1).catch(() => undefined);
      if (claim !== undefined) return new PortBlock(first, claim.unref());
    }
    throw new Error(`all ${BLOCKS} blocks of ports from ${FIRST_PORT} to ${END_PORT} are in use`);
  }

  /** Returns the first of `count` consecutive ports that were free for TCP and UDP a moment ago. */
  async take(count: number): Promise<number> {
    for (let attempt = 0; attempt < BLOCK_PORTS; attempt++) {
      if (this.#nextOffset + count >= BLOCK_PORTS) this.#nextOffset = 0;
      const first = this.#first + this.#nextOffset;
      this.#nextOffset += count;
      const row = Array.from({ length: count }, (_, place) => first + place);
      if ((await Promise.all(row.map(isFree))).every(Boolean)) return first;
    }
    throw new Error(`there are no ${count} consecutive free ports from ${this.#first} on`);
  }

  release(): Promise<void> {
    return close(this.#claim);
  }
}

async function isFree(port: number): Promise<boolean> {
  try {
    await close(await listen(port));
  } catch {
    return false;
  }
  return await new Promise((resolve) => {
    const socket = createSocket("udp4");
    socket.once("error", () => {
      socket.close();
      resolve(false);
    });
    socket.bind({ port, address: "127.0.0.1", exclusive: true }, () =>
      socket.close(() => resolve(true)),
    );
  });
}

/**
 * Occupies a port until the returned server is closed, and drops every connection to it. With port
 * 0, the system chooses.
 */
export async function listen(port: number): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  return await new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => resolve(server));
  });
}

export async function close(server: Server): Promise<void> {
  await new Promise((resolve) => server.close(resolve));
}
