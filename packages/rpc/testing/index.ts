export type { JunkCallerOptions } from "./junk-caller.ts";
export { JunkCaller } from "./junk-caller.ts";
export type { CallPair, StartCallPair } from "./node-calls-conformance.ts";
export { testNodeCalls } from "./node-calls-conformance.ts";
