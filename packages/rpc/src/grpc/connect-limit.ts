/** The time limit for connecting, and how a slow address is told from a dead one. */
import { parseAddress } from "@caucus/base";
import { nodeCallService } from "../messages/service-definitions.ts";
import { Connection } from "./connection.ts";
import type { DialContext } from "./dial.ts";
import { CONNECT_MS_MAX } from "./reach.ts";

const PROBES_MAX = 16;

/**
 * Calls `missed`, with the reason, once `handshakeTimeoutMs` and the allowance of the address have
 * passed. Returns a function that lifts the limit.
 */
export function limitConnecting(
  address: string,
  { config, reach }: DialContext,
  missed: (why: string) => void,
): () => void {
  let waitedMs = config.handshakeTimeoutMs;
  const look = (): void => {
    // The allowance may have grown meanwhile, also by this very connection.
    const leftMs = config.handshakeTimeoutMs + reach.allowanceMs(address) - waitedMs;
    if (leftMs > 0) {
      waitedMs += leftMs;
      timer = setTimeout(look, leftMs);
      return;
    }
    const isAwaited = reach.hosts.isAwaited(parseAddress(address)?.host ?? "");
    const cause = isAwaited ? ", because DNS has not answered yet" : "";
    missed(`${address} can't be reached within ${waitedMs} ms${cause}`);
  };
  let timer = setTimeout(look, waitedMs);
  return () => clearTimeout(timer);
}

/**
 * T34: call when a time limit was missed. Calls in the background, with all patience, which
 * gives the next attempt its allowance. It does so twice, because a callee that was only paused is
 * quick the second time.
 */
export function probe(address: string, context: DialContext, times: number = 2): void {
  const { probes } = context.reach;
  if (times === 0 || probes.has(address) || probes.size >= PROBES_MAX) return;
  const connection = new Connection({ address }, context);
  const stop = (): void => {
    probes.delete(address);
    connection.close();
  };
  probes.set(address, stop);
  connection.unary(nodeCallService.Identify, {}, CONNECT_MS_MAX, (error) => {
    if (probes.get(address) !== stop) return;
    stop();
    if (error !== undefined) return;
    connection.answered();
    probe(address, context, times - 1);
  });
}
