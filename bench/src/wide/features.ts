/** What is timed, and with which sizes. The files in `steps/` say how. */
import type { Shape } from "./clusters.ts";
import { KEY_STEPS, LEASE_STEPS, LOCK_STEPS, TRANSACTION_STEPS } from "./steps/key-steps.ts";
import { CHANGING_STEPS, IMPORT_STEPS, LIST_STEPS, STORE_STEPS } from "./steps/range-steps.ts";
import {
  CHECK_STEPS,
  DISCOVERY_STEPS,
  INSTANCE_STEPS,
  offerServices,
} from "./steps/service-steps.ts";
import { WATCH_STEPS } from "./steps/watch-steps.ts";
import type { Feature, Trial } from "./trial.ts";

const SHARED: Shape = { members: 3 };
const SECURED: Shape = { members: 1, isSecured: true };
const WITH_TOKENS = ["grpc", "gateway", "consul", "api", "client", "consul-agent", "api-agent"];

const CALLS = {
  small: { clients: 1, calls: 40, bytes: 100 },
  large: { clients: 32, calls: 400, bytes: 8_000 },
};

const fill = (trial: Trial<never>): Promise<void> => trial.fill();

export const FEATURES: readonly Feature[] = [
  { name: "keys", shape: SHARED, inputs: CALLS, steps: KEY_STEPS },
  {
    name: "ranges",
    shape: SHARED,
    inputs: {
      small: { clients: 1, calls: 40, rounds: 5, keys: 100, bytes: 100, page: 20 },
      large: { clients: 16, calls: 50, rounds: 2, keys: 3_000, bytes: 500, page: 200 },
    },
    prepare: fill,
    steps: { ...LIST_STEPS, ...CHANGING_STEPS },
  },
  {
    name: "transactions",
    shape: SHARED,
    inputs: {
      small: { clients: 1, calls: 25, keys: 50, bytes: 100, page: 5, batch: 2, readPercent: 50 },
      large: {
        clients: 16,
        calls: 80,
        keys: 2_000,
        bytes: 256,
        page: 100,
        batch: 20,
        readPercent: 50,
      },
    },
    prepare: fill,
    steps: TRANSACTION_STEPS,
  },
  {
    name: "watches",
    shape: SHARED,
    inputs: {
      small: { clients: 1, calls: 30, watches: 3, keys: 50, bytes: 100 },
      large: { clients: 10, calls: 50, watches: 300, keys: 2_000, bytes: 100 },
    },
    steps: WATCH_STEPS,
  },
  {
    name: "leases",
    shape: SHARED,
    inputs: {
      small: { clients: 1, calls: 25, keys: 10, bytes: 100 },
      large: { clients: 32, calls: 300, keys: 2_000, bytes: 100 },
    },
    steps: LEASE_STEPS,
  },
  {
    name: "locks",
    shape: SHARED,
    inputs: { small: { clients: 1, calls: 15 }, large: { clients: 10, calls: 40 } },
    steps: LOCK_STEPS,
  },
  {
    name: "import",
    shape: SHARED,
    inputs: { small: { keys: 10, bytes: 100 }, large: { keys: 300, bytes: 1_000 } },
    steps: IMPORT_STEPS,
  },
  {
    name: "instances",
    shape: SHARED,
    inputs: { small: { clients: 1, calls: 15 }, large: { clients: 16, calls: 100 } },
    steps: INSTANCE_STEPS,
  },
  {
    name: "discovery",
    shape: SHARED,
    inputs: {
      small: { clients: 1, calls: 100, services: 2, instances: 3, watches: 3 },
      large: { clients: 32, calls: 300, services: 20, instances: 60, watches: 200 },
    },
    prepare: offerServices,
    steps: DISCOVERY_STEPS,
  },
  {
    // These read the whole store, so it must hold nothing else.
    name: "store",
    shape: { members: 1 },
    inputs: { small: { keys: 100, bytes: 100 }, large: { keys: 5_000, bytes: 1_000 } },
    prepare: fill,
    steps: STORE_STEPS,
  },
  { name: "secured", shape: SECURED, interfaces: WITH_TOKENS, inputs: CALLS, steps: KEY_STEPS },
  {
    name: "secured-ranges",
    shape: SECURED,
    interfaces: WITH_TOKENS,
    inputs: {
      small: { rounds: 5, keys: 100, bytes: 100, page: 20 },
      large: { rounds: 2, keys: 2_000, bytes: 500, page: 200 },
    },
    prepare: fill,
    steps: LIST_STEPS,
  },
  {
    // What Kubernetes asks of a large store.
    name: "50k",
    shape: { members: 1 },
    interfaces: ["grpc", "consul", "api"],
    inputs: { pinned: { rounds: 1, keys: 50_000, bytes: 1_000, page: 500 } },
    prepare: fill,
    steps: LIST_STEPS,
  },
  {
    // The checks fail at the leader, and the second client asks another node.
    name: "checks",
    shape: { members: 3 },
    inputs: { pinned: { clients: 2, services: 10 } },
    steps: CHECK_STEPS,
  },
];
