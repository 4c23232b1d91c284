export { bundlesIn, bundleTrace } from "./bundles.ts";
export {
  type EtcdMember,
  type EtcdProcess,
  etcdIdentity,
  launchEtcd,
  startEtcd,
} from "./etcd-process.ts";
export { etcdVersion } from "./etcd-version.ts";
export { eventually } from "./eventually.ts";
export { close, freePortRow, freePorts, listen, portOf } from "./free-ports.ts";
export { installed, needs } from "./programs.ts";
export { type Sampling, SCALE, sampled, scaled, TURNS } from "./scale.ts";
export { startSlowGossip } from "./slow-gossip.ts";
export { type SlowLink, startSlowLink } from "./slow-link.ts";
export { SteadyClock } from "./steady-clock.ts";
export { steadyTime } from "./steady-time.ts";
export { TcpBalancer } from "./tcp-balancer.ts";
