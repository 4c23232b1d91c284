export { createEtcdServer, type EtcdServer } from "./etcd-server.ts";
export type { EtcdOptions } from "./options.ts";
