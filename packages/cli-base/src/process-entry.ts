/** Signals, child processes and ports. They are apart, so that a short command does not load them. */

export {
  IS_KNOWN_V8,
  limitYoungGeneration,
  tuneCollector,
  withLeastMemory,
} from "./process/garbage-collector.ts";
export { type InterfaceAddress, interfaceAddresses, isInterface } from "./process/interfaces.ts";
export { bytesWithProgress, chunksOf, firstLine, interruptible } from "./process/interruptible.ts";
export {
  isPipedInto,
  type JobProcess,
  processesOf,
  signalGroup,
  signalJob,
} from "./process/job-processes.ts";
export { guardMemory, guardWarnings } from "./process/memory-guard.ts";
export { checkPorts, type WantedPort, whyNotListen } from "./process/port-check.ts";
export {
  hasTerminal,
  SAME_REQUEST_MS,
  type StopSignal,
  watchStopSignals,
} from "./process/stop-signal.ts";
export { killAfter, SHELL, spawnWatched, type Watched } from "./process/watchdog.ts";
