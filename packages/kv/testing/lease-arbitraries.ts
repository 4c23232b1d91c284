/** Generators of random commands on leases, which exist since state level 3. */
import * as fc from "fast-check";
import type { ExpireLeases, LeaseCommand } from "../src/model/lease-command.ts";
import { anyKey, anyValue, record } from "./arbitraries.ts";
import { anyKeyCondition } from "./transact-arbitraries.ts";

const fewLeases = fc.constantFrom(1n, 2n, 2n ** 40n + 1n, 2n ** 40n + 2n, 2n ** 64n - 1n);
const anyTtl = fc.integer({ min: 1_000, max: 2_000 });

export const anyLeaseCommand: fc.Arbitrary<LeaseCommand> = fc.oneof(
  record({
    kind: fc.constant("grant-lease" as const),
    lease: fc.oneof(fewLeases, fc.constant(0n)),
    ttlMs: anyTtl,
  }),
  record({
    kind: fc.constant("end-lease" as const),
    lease: fewLeases,
    expiredGrant: fc.option(fc.integer({ min: 1, max: 5 }), { nil: undefined }),
  }),
  record({
    kind: fc.constant("checkpoint-leases" as const),
    leases: fc.array(
      record({ lease: fewLeases, grant: fc.integer({ min: 1, max: 5 }), remainingMs: anyTtl }),
      { minLength: 1, maxLength: 4 },
    ),
  }),
  record({
    kind: fc.constant("leased-put" as const),
    key: anyKey,
    value: anyValue,
    lease: fewLeases,
    ttlMs: fc.option(anyTtl, { nil: undefined }),
    conditions: fc.array(anyKeyCondition, { maxLength: 2 }),
  }),
);

/** A put whose lease the state names. */
export const anyExpiringPut: fc.Arbitrary<LeaseCommand> = record({
  kind: fc.constant("leased-put" as const),
  key: anyKey,
  value: anyValue,
  lease: fc.constant(0n),
  ttlMs: anyTtl,
  conditions: fc.constant([]),
});

/** Since state level 8. Unlike all other commands, it may make several revisions. */
export const anyExpiry: fc.Arbitrary<ExpireLeases> = record({
  kind: fc.constant("expire-leases" as const),
  leases: fc.array(record({ lease: fewLeases, grant: fc.integer({ min: 1, max: 5 }) }), {
    minLength: 1,
    maxLength: 30,
    size: "max",
  }),
});
