export {
  MemoryNetwork,
  RecordingHandler,
  RecordingReceiver,
  type StartPair,
  type TransportPair,
  testPeerTransport,
} from "./deprecated.ts";
export type { JunkCallerOptions } from "./junk-caller.ts";
export { JunkCaller } from "./junk-caller.ts";
export type { CallPair, StartCallPair } from "./node-calls-conformance.ts";
export { testNodeCalls } from "./node-calls-conformance.ts";
