/** Ports for test nodes. Each test process claims one block of them. */
import type { Server } from "node:net";
import { PortBlock } from "../src/port-block.ts";

export { close, listen } from "../src/port-block.ts";

let block: Promise<PortBlock> | undefined;

/** Distinct ports on 127.0.0.1 that were free for TCP and UDP a moment ago. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePortRow(1));
  return ports;
}

/** Returns the first of `count` consecutive free ports. */
export async function freePortRow(count: number): Promise<number> {
  block ??= PortBlock.claim();
  return await (await block).take(count);
}

export function portOf(server: Server | undefined): number {
  const address = server?.address();
  if (typeof address === "object" && address !== null) return address.port;
  throw new Error("the port does not listen");
}
