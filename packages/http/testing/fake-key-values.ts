import type { KeyValues, Leases, WriteOptions } from "@caucus/node";
import type { FakeMembers } from "./fake-membership.ts";

/** Options of the last calls, to see what a route passed on. */
export interface SeenOptions {
  write: WriteOptions | undefined;
  consistency: string | undefined;
}

/** The calls for clients, on the real replicated state. */
export function fakeKeyValues(
  state: FakeMembers,
  seen: SeenOptions,
  requireCluster: (outcome?: "not_applied") => void,
): KeyValues & Leases {
  return {
    async write(command, writeOptions) {
      seen.write = writeOptions;
      requireCluster("not_applied");
      const written = await state.data.write(command, writeOptions);
      state.index += 1;
      return { ...written, index: state.index };
    },
    async transact(command, writeOptions) {
      seen.write = writeOptions;
      requireCluster("not_applied");
      return state.data.transact(command, writeOptions);
    },
    async get(key, readOptions) {
      seen.consistency = readOptions?.consistency ?? "linearizable";
      if (seen.consistency === "linearizable") requireCluster();
      return state.data.get(key, readOptions);
    },
    async list(range, limit, readOptions) {
      seen.consistency = readOptions?.consistency ?? "linearizable";
      if (seen.consistency === "linearizable") requireCluster();
      return state.data.list(range, limit, readOptions);
    },
    async count(range, readOptions) {
      if (readOptions?.consistency !== "local") requireCluster();
      return state.data.count(range, readOptions);
    },
    openView: () => state.data.openView(),
    watch: (request, sink) => state.data.watch(request, sink),
    async getLock(lock) {
      requireCluster();
      return state.data.getLock(lock);
    },
    async history() {
      requireCluster();
      return state.data.history();
    },
    completeHistory: () => state.data.completeHistory(),
    getLeaseTime: (lease) => state.data.getLeaseTime(lease),
    listLeaseIds: (after, limit) => state.data.listLeaseIds(after, limit),
    async runTask(task, input) {
      requireCluster();
      return state.data.runTask(task, input);
    },
    consul: {
      transact: (...asked) => state.data.consul.transact(...asked),
      sessions: (query, options) => state.data.consul.sessions(query, options),
      session: (id, keysMax, options) => state.data.consul.session(id, keysMax, options),
      sessionsChanged: (index, signal) => state.data.consul.sessionsChanged(index, signal),
    },
    listLocks: (after, limit) => state.data.listLocks(after, limit),
    quotas: () => state.data.quotas(),
    async renewLease(lease) {
      requireCluster();
      return state.data.renewLease(lease);
    },
    async getLease(lease, keys) {
      requireCluster();
      return state.data.getLease(lease, keys);
    },
    async listLeases(after, limit) {
      requireCluster();
      return state.data.listLeases(after, limit);
    },
  };
}
