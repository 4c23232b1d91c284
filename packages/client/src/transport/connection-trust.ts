/**
 * Which idle connections may be used again. An endpoint may be a load balancer, where only a new connection
 * leads away from a member that fails. And a NAT that has dropped one connection in silence has probably
 * dropped the others too. So after either, all connections that were open by then are replaced.
 *
 * This is one record for the process, because transports share their agents' connections.
 */
import { putNewest } from "@caucus/base";

const ORIGINS_MAX = 1_000;

/** Connections are numbered as they are opened. One that another library has opened counts as the oldest. */
const numbers = new WeakMap<object, number>();
let lastNumber = 0;
/** For each origin, the number of the last connection that is distrusted. */
const distrustedUpTo = new Map<string, number>();

export function noteOpened(socket: object): void {
  numbers.set(socket, ++lastNumber);
}

export function isDistrusted(url: string, socket: object): boolean {
  if (distrustedUpTo.size === 0) return false;
  return (numbers.get(socket) ?? 0) <= (distrustedUpTo.get(new URL(url).origin) ?? -1);
}

/** A request has failed on `socket`. If that was distrusted before, it says nothing about newer ones. */
export function distrust(url: string, socket: object | null): void {
  if (socket === null || isDistrusted(url, socket)) return;
  putNewest(distrustedUpTo, new URL(url).origin, lastNumber, ORIGINS_MAX);
}
