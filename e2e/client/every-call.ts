/** One example of each call of the client. */
import type { Client } from "@caucus/client";

/** Makes one call with these options, which need not be what its type allows. */
export type Call = (client: Client, options: never) => Promise<unknown>;

const ENDPOINT = "http://node";
const INSTANCE = { service: "s", id: "i" };

async function first(items: AsyncIterable<unknown>): Promise<unknown> {
  for await (const item of items) return item;
  return undefined;
}

/** By their paths from the client. A test checks that none is missing. */
export const EVERY_CALL: Readonly<Record<string, Call>> = {
  write: (client, options) => client.write("k", "v", options),
  delete: (client, options) => client.delete("k", options),
  get: (client, options) => client.get("k", options),
  readLocal: (client, options) => client.readLocal("k", options),
  list: (client, options) => client.list("", options),
  transaction: async (client, options) => client.transaction().commit(options),
  "transaction.put": async (client, options) => client.transaction().put("k", "v", options),
  "transaction.delete": async (client, options) => client.transaction().delete("k", options),
  watch: async (client, options) => first(client.watch("", options)),
  mirror: async (client, options) => (await client.mirror("", options)).close(),
  bytes: (client, options) => client.bytes().write("k", Uint8Array.of(1), options),
  json: (client, options) => client.json().write("k", 1, options),
  lock: (client, options) => client.lock("l", () => {}, options),
  elect: (client, options) => client.elect("l", "v", () => {}, options),
  proclaim: (client, options) => client.elect("l", "v", ({ proclaim }) => proclaim("w", options)),
  observe: async (client, options) => first(client.observe("l", options)),
  showLock: (client, options) => client.showLock("l", options),
  listLocks: (client, options) => client.listLocks(options),
  changes: async (client, options) => first(client.changes("a", options)),
  revisionAt: (client, options) => client.revisionAt(new Date(), options),
  retention: (client, options) => client.retention(options),
  setRetention: (client, options) => client.setRetention({}, options),
  "setRetention.change": (client, options) => client.setRetention(options),
  compact: (client, options) => client.compact(1, options),
  cluster: (client, options) => client.cluster(options),
  status: (client, options) => client.status(ENDPOINT, options),
  health: (client, options) => client.health(ENDPOINT, options),
  members: (client, options) => client.members(options),
  explain: (client, options) => client.explain(options),
  reports: (client, options) => client.reports(options),
  top: (client, options) => client.top(options),
  usage: (client, options) => client.usage("a", options),
  setThrottle: (client, options) => client.setThrottle("root", 1, options),
  listThrottles: (client, options) => client.listThrottles(options),
  addLearner: (client, options) => client.addLearner(2, options),
  demote: (client, options) => client.demote(2, options),
  promote: (client, options) => client.promote(2, options),
  removeMember: (client, options) => client.removeMember(2, options),
  transferLeadership: (client, options) => client.transferLeadership(2, options),
  setMembershipPolicy: (client, options) => client.setMembershipPolicy({}, options),
  backup: async (client, options) => first(client.backup(options)),
  confirmBackup: (client, options) => client.confirmBackup(0, options),
  backupStatus: (client, options) => client.backupStatus(options),
  lease: async (client, options) =>
    (await client.lease({ ttlMs: 60_000, ...(options as object) })).revoke(),
  session: async (client, options) => (await client.session(options)).close(),
  async "session.write"(client, options) {
    await using session = await client.session();
    return await session.write("k", "v", options);
  },
  "auth.whoami": ({ auth }, options) => auth.whoami(options),
  "auth.can": ({ auth }, options) => auth.can({ verb: "read", key: "k" }, options),
  "auth.createToken": ({ auth }, options) => auth.createToken({ name: "t", roles: [] }, options),
  "auth.createToken.wanted": ({ auth }, options) =>
    auth.createToken({ name: "t", roles: [], ...(options as object) }),
  "auth.listTokens": ({ auth }, options) => auth.listTokens(options),
  "auth.revokeToken": ({ auth }, options) => auth.revokeToken("t", options),
  "auth.setRole": ({ auth }, options) => auth.setRole("r", {}, options),
  "auth.listRoles": ({ auth }, options) => auth.listRoles(options),
  "auth.deleteRole": ({ auth }, options) => auth.deleteRole("r", options),
  "auth.setUser": ({ auth }, options) => auth.setUser("u", {}, options),
  "auth.setPassword": ({ auth }, options) => auth.setPassword("u", "p", options),
  "auth.signIn": ({ auth }, options) => auth.signIn({ name: "u", password: "p" }, options),
  "auth.listUsers": ({ auth }, options) => auth.listUsers(options),
  "auth.deleteUser": ({ auth }, options) => auth.deleteUser("u", options),
  "auth.updateRole": ({ auth }, options) => auth.updateRole("r", {}, options),
  "auth.updateQuota": ({ auth }, options) => auth.updateQuota("p", {}, options),
  "auth.updateQuota.limits": ({ auth }, options) => auth.updateQuota("p", options),
  "auth.setQuota": ({ auth }, options) => auth.setQuota("p", {}, options),
  "auth.setQuota.limits": ({ auth }, options) => auth.setQuota("p", options),
  "auth.listQuotas": ({ auth }, options) => auth.listQuotas(options),
  "auth.auditHeads": ({ auth }, options) => auth.auditHeads(options),
  "leases.grant": ({ leases }, options) => leases.grant(60_000, options),
  "leases.keepAlive": ({ leases }, options) => leases.keepAlive("7", options),
  "leases.revoke": ({ leases }, options) => leases.revoke("7", options),
  "leases.show": ({ leases }, options) => leases.show("7", options),
  "leases.list": ({ leases }, options) => leases.list(options),
  register: async (client, options) => (await client.register("s", options)).deregister(),
  discover: (client, options) => client.discover("s", options),
  balancer: async (client, options) => (await client.balancer("s", options)).close(),
  "services.list": ({ services }, options) => services.list(options),
  "services.show": ({ services }, options) => services.show("s", options),
  "services.register": ({ services }, options) => services.register("s", options),
  "services.deregister": ({ services }, options) => services.deregister(INSTANCE, options),
  "services.heartbeat": ({ services }, options) => services.heartbeat(INSTANCE, options),
  "services.setMaintenance": ({ services }, options) =>
    services.setMaintenance(INSTANCE, "r", options),
  "services.nodes": ({ services }, options) => services.nodes(options),
  "services.instancesOn": ({ services }, options) => services.instancesOn("n", options),
  "services.ownNode": ({ services }, options) => services.ownNode(options),
  "services.setNodeMaintenance": ({ services }, options) =>
    services.setNodeMaintenance("n", "r", options),
  "services.removeNode": ({ services }, options) => services.removeNode("n", options),
  "services.history": ({ services }, options) => services.history(options),
  "services.watch": async ({ services }, options) => first(services.watch(options)),
  "sessions.open": ({ sessions }, options) => sessions.open(options),
  "sessions.close": ({ sessions }, options) => sessions.close(1, options),
};
