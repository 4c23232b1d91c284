/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { isImplicit } from "./core/announced.ts";
export { nodeNameOf } from "./core/definitions.ts";
