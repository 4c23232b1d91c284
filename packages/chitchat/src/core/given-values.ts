/** Checks of what an application supplies. A wrong value would otherwise fail in a later round, or on a peer. */
import { CaucusError } from "@caucus/base";
import type { ChitchatId } from "./chitchat-id.ts";
import { canonicalHost, type SocketAddress } from "./socket-address.ts";
import { isWellFormed } from "./text-order.ts";

export function checkType(
  name: string,
  value: unknown,
  type: "bigint" | "function" | "string",
): void {
  if (typeof value !== type) refuse(name, `a ${type}`, `of type ${typeof value}`);
}

export function checkU64(name: string, value: bigint): void {
  checkType(name, value, "bigint");
  if (BigInt.asUintN(64, value) !== value) refuse(name, "from 0 to 2^64 - 1", value);
}

export function copyAddress(name: string, address: SocketAddress): SocketAddress {
  checkType(`${name}.host`, address?.host, "string");
  const [host, { port }] = [canonicalHost(address.host), address];
  if (host === undefined) refuse(`${name}.host`, "an IP address", JSON.stringify(address.host));
  if (port !== (port & 0xffff))
    refuse(`${name}.port`, "an integer from 0 to 65535", JSON.stringify(port));
  return { host, port };
}

export function copyId(id: ChitchatId): ChitchatId {
  checkType("id.nodeId", id?.nodeId, "string");
  const { generationId, nodeId } = id;
  if (!isWellFormed(nodeId))
    refuse("id.nodeId", "text that UTF-8 can encode", JSON.stringify(nodeId));
  checkU64("id.generationId", generationId);
  const gossipAdvertiseAddress = copyAddress(
    "id.gossipAdvertiseAddress",
    id.gossipAdvertiseAddress,
  );
  return { nodeId, generationId, gossipAdvertiseAddress };
}

export function refuse(name: string, allowed: string, shown: string | bigint): never {
  throw new CaucusError("invalid_argument", `${name} must be ${allowed}, not ${shown}`);
}
