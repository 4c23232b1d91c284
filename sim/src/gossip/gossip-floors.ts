/**
 * All counters of a gossip simulation, with the minimum that a hundred seeds of 10,000 steps must
 * reach: about a third of the rate seen in a few hundred seeds.
 */
export const GOSSIP_FLOORS = {
  "message lost": 61000,
  "message delayed": 6700,
  "message duplicated": 6100,
  "message reordered": 15000,
  "one-way partition": 180,
  "two-way partition": 240,
  "flaky link": 120,
  crash: 410,
  "graceful leave": 120,
  "restart in the same second": 12,
  "clock drift": 150,
  "clock set back": 65,
  stall: 250,
  garbage: 1400,
  "replayed datagram": 800,
  "invented node": 190,
  forgery: 33,
  "reflection tried": 190,
  "made-up nodes": 0,
  "sealed datagram replayed": 2600,
  "sealed datagram diverted": 1900,
  "sealed datagram altered": 1900,
  "sealed datagram in a flood": 13000,
  "key ring changed": 400,
  "key set": 30000,
  "key deleted": 10000,
  "key with a time to live": 5800,
  "node up": 4400,
  "node down": 1400,
  "node forgotten": 3300,
  "generation raised": 50,
  "state reset": 1400,
  "tombstone collected": 11000,
  "datagram above 32 KiB": 3000,
  "deleted key shown once more": 0,
} as const;

export type GossipCounterName = keyof typeof GOSSIP_FLOORS;
