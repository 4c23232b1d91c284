export { hostileMessage } from "./hostile-messages.ts";
export {
  type LogStoreFactory,
  type LogStoreHarness,
  testLogStore,
} from "./log-store-conformance.ts";
export {
  CountingSource,
  numbered,
  numbersOf,
  outcomeOf,
  type StartPair,
  snapshotHeader,
  type TransportPair,
  testPeerTransport,
} from "./peer-transport-conformance.ts";
export { RecordingHandler, RecordingReceiver } from "./recording-handler.ts";
export { type StateMachineHarness, testStateMachine } from "./state-machine-conformance.ts";
