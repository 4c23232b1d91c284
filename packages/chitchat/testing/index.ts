export { type TransportUnderTest, testDatagramTransport } from "./datagram-conformance.ts";
export { type FuzzOptions, type FuzzResult, fuzzDatagrams } from "./datagram-fuzz.ts";
export { DatagramNetwork, type NetworkFaults } from "./datagram-network.ts";
export { exchange } from "./exchange.ts";
export { VirtualCluster } from "./virtual-cluster.ts";
export { VirtualTime } from "./virtual-time.ts";
