export { createEtcdServer, type EtcdServer } from "./etcd-server.ts";
export type { EtcdOptions } from "./options.ts";
export { allMethods } from "./services/methods.ts";
export { EtcdDatabase } from "./source/etcd-database.ts";
export type { EtcdRights } from "./source/etcd-rights.ts";
export { EtcdSnapshot } from "./source/etcd-snapshot.ts";
export { spool } from "./source/spool.ts";
