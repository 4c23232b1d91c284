/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { checksProblem, INTERVAL_MS_MIN, nodeChecksMax, TIME_MS_MAX } from "@caucus/kv/internal";
export { nodeProblem } from "@caucus/kv/registry";
export { isImplicit, isOfMember } from "./core/announced.ts";
export { nodeNameOf } from "./core/definitions.ts";
export { aclIn } from "./core/grants.ts";
