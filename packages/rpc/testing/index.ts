export { JunkCaller } from "./junk-caller.ts";
export { testNodeCalls } from "./node-calls-conformance.ts";
