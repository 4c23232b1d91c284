/**
 * A node that gossips announces one service, by default `api_gateway`, and the registry mirrors that
 * as an instance. Lists of services leave out the default, since nobody asked for it.
 */
export const ANNOUNCED_ID = "caucus-announced";
export const DEFAULT_SERVICE = "api_gateway";
