/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { nodeNameOf } from "./core/definitions.ts";
