/** Keeps tests that were written against Caucus 0.1.0 working. */
import type { GossipRuntime, Runtime } from "../src/runtime/runtime.ts";

/** @deprecated Use `Runtime`. */
export type Surroundings = Runtime;

/** @deprecated Use `GossipRuntime`. */
export type GossipSurroundings = GossipRuntime;
