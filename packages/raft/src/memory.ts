/**
 * `@caucus/raft/memory`: implementations of the ports without disks or
 * sockets, for examples and tests.
 */
export { MemoryLogStore } from "./memory/memory-log-store.ts";
export { MemoryNetwork } from "./memory/memory-network.ts";
export { MemoryStateMachine } from "./memory/memory-state-machine.ts";
export type { StateRules } from "./memory/state-rules.ts";
