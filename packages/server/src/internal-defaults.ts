/** Defaults that the adapters' tables of options repeat. Those tables load without the server. */

/** A request on any port that takes this long is logged. */
export const SLOW_REQUEST_MS = 500;

/** A member that has known no leader for this long is cut off. */
export const CUT_OFF_MS = 2_000;
