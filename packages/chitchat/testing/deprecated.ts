/** Keeps tests that were written against Caucus 0.1.0 working. */
export {
  /** @deprecated Use `DatagramNetwork`. */
  DatagramNetwork as MemoryNetwork,
} from "./datagram-network.ts";
