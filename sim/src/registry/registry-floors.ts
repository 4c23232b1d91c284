/** What must happen in a hundred seeds of the registry, at least. */
export const REGISTRY_FLOORS = {
  crash: 100,
  restart: 100,
  stall: 100,
  "cut off": 100,
  "quorum lost": 50,
  "leader changed": 100,
  "lagging member": 100,
  "false gossip": 100,
  namesake: 20,
  "mass silence": 20,
  removal: 100,
  "returned from its record": 50,
  "restored from memory": 10,
  "late write": 100,
  "lost answer": 100,
  "client acknowledged": 2_000,
  "status recorded": 1_000,
  "marked down": 100,
  "marked down without gossip": 10,
  "instances hidden": 5,
  "brake held": 10,
  "woken by a change": 2_000,
  "taken out by gossip": 100,
  "outage tried": 30,
} as const;

export type RegistryCount = keyof typeof REGISTRY_FLOORS;
