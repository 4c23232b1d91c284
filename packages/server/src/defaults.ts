/** Defaults that the server shares with the adapters' tables of options, which load without the server. */

/** The largest body of a request. */
export const REQUEST_BYTES_MAX: number = 10 * 1_024 * 1_024;

/** A request on any port that takes this long is logged. */
export const SLOW_REQUEST_MS = 500;

/** A member that has known no leader for this long is cut off. */
export const CUT_OFF_MS = 2_000;
