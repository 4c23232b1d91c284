export { etcdVersion } from "./etcd-version.ts";
export { eventually } from "./eventually.ts";
export { close, freePortRow, freePorts, listen, portOf } from "./free-ports.ts";
export { type SlowLink, startSlowLink } from "./slow-link.ts";
