/** What the tests of this repository share. No release offers these names. */
export { bundlesIn, bundleTrace } from "./bundles.ts";
export {
  type EtcdMember,
  type EtcdProcess,
  etcdIdentity,
  launchEtcd,
  startEtcd,
} from "./etcd-process.ts";
export { installed, needs } from "./programs.ts";
export { type Sampling, SCALE, sampled, scaled, TURNS } from "./scale.ts";
export { startSlowGossip } from "./slow-gossip.ts";
export { SteadyClock } from "./steady-clock.ts";
export { steadyTime } from "./steady-time.ts";
export { TcpBalancer } from "./tcp-balancer.ts";
