/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { readClientAddress } from "./core/client-addresses.ts";
