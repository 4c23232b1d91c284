/** A longer election timeout says nothing about the network: it keeps a node from campaigning. */
const STRETCHED_MS_MAX = 5_000;

/**
 * A time limit for a few round trips between members. `limitMs` suits a fast network; on a slow
 * one, the operator has raised the election timeout, and the limit follows it.
 */
export function stretchedMs(limitMs: number, electionTimeoutMs: number): number {
  return Math.max(limitMs, Math.min(electionTimeoutMs, STRETCHED_MS_MAX));
}
