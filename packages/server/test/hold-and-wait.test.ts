/** Random crowds on the smallest budgets. No connection is closed for them, so a circle of waits would never end. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { memorySizes, processScheduler, setMemory, setMemoryShare } from "@caucus/base";
import * as fc from "fast-check";
import type { RequestContext } from "../src/context/request-context.ts";
import type { Reservation } from "../src/memory/reservation.ts";
import { type Built, LongResponses } from "../src/responses/long-responses.ts";
import type { ResponseMemory } from "../src/responses/response-memory.ts";
import { contextOf, newServer } from "./contexts.ts";

const KIB = 1_024;
const BYTES = new Uint8Array(12 * KIB * KIB);
/** Nobody waits for `spare`. */
const ORDER = ["requests", "responses", "views", "records", "slots", "lateSlots"];
const TURNS_MAX = 200_000;

const REQUEST = fc.record({
  kind: fc.constantFrom("list", "list", "whole", "get"),
  standing: fc.constantFrom("user", "user", "guest", "stranger"),
  address: fc.constantFrom("10.0.0.1", "10.0.0.2"),
  name: fc.constantFrom(undefined, "a", "b"),
  bodyBytes: fc.constantFrom(0, 0, 40 * KIB, 3_000 * KIB),
  records: fc.array(fc.constantFrom(20 * KIB, 300 * KIB, 1_300 * KIB), { maxLength: 8 }),
  growth: fc.constantFrom(1, 6),
  isSlow: fc.boolean(),
  leavesAfterTurns: fc.option(fc.nat(40), { freq: 2, nil: undefined }),
  /** What the guard sets when the request arrives. */
  share: fc.constantFrom(1, 1 / 8, 0),
} as const);
type Request = typeof REQUEST extends fc.Arbitrary<infer Each> ? Each : never;

/** Notes each wait of the request that breaks the order. */
function watchWaits(context: RequestContext, seen: { waits: number; faults: string[] }): void {
  const [all, reserve]: [[string, Reservation][], typeof context.reservation] = [
    [],
    context.reservation.bind(context),
  ];
  context.reservation = (use) => {
    const reservation = reserve(use);
    const hold = reservation.hold.bind(reservation);
    all.push([use, reservation]);
    reservation.hold = (size, timeoutMs) => {
      const held = hold(size, timeoutMs);
      if (held === undefined || reservation.size > 0) return held;
      seen.waits++;
      for (const [other, { size }] of all)
        if (size > 0 && ORDER.indexOf(other) >= ORDER.indexOf(use))
          seen.faults.push(`waits for ${use} with ${other}`);
      return held;
    };
    return reservation;
  };
}

async function build({ growth, kind, records }: Request, memory: ResponseMemory): Promise<Built> {
  async function* pages() {
    for (const bytes of records)
      yield await memory.readPage(bytes, growth, async () => {
        await setImmediate();
        return BYTES.subarray(0, bytes * growth);
      });
  }
  if (kind === "list") {
    memory.tryView();
    return { revision: 1, ...(await memory.gather(pages())) };
  }
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of pages()) {
    bytes += piece.length;
    if (bytes > 8 * KIB * KIB) break;
    pieces.push(piece);
    memory.require(bytes);
  }
  return { revision: 1, pieces };
}

async function serve(context: RequestContext, request: Request, responses: LongResponses) {
  const { bodyBytes, growth, isSlow, kind, name, records } = request;
  if (bodyBytes > 0) await context.body.hold(bodyBytes);
  if (kind === "get") {
    for (const bytes of records) await context.hold(bytes * growth);
    context.sending((records.at(-1) ?? 0) * growth);
    return await setImmediate();
  }
  const plan = { permissions: [], name, build: (memory: ResponseMemory) => build(request, memory) };
  const write = async () => {
    for (let turns = isSlow ? 5 : 0; turns > 0; turns--) await setImmediate();
  };
  await (await responses.get(context, plan)).send(write, (piece) => [piece]);
}

test("H267: no request waits for what it holds, so every crowd is served, and nothing stays reserved", async (t) => {
  t.after(() => [setMemory(memorySizes()), setMemoryShare(1)]);
  setMemory({ ...memorySizes(512), lists: 512 * KIB, anonymousLists: 256 * KIB });
  const seen = { waits: 0, faults: [] as string[] };
  const crowds = fc.array(REQUEST, { minLength: 10, maxLength: 30 });
  const property = fc.asyncProperty(crowds, async (crowd) => {
    const [server, responses] = [newServer(), new LongResponses(processScheduler)];
    const open = new Set<RequestContext>();
    seen.faults = [];
    for (const request of crowd) {
      const { address, leavesAfterTurns, share, standing } = request;
      const context = Object.assign(contextOf(server, { address }), { standing });
      setMemoryShare(share);
      watchWaits(context, seen);
      open.add(context);
      context.onClose(() => open.delete(context));
      serve(context, request, responses)
        .catch((error) => context.isOpen && seen.faults.push(error.message))
        .finally(() => context.close());
      if (leavesAfterTurns !== undefined)
        void (async () => {
          for (let turns = leavesAfterTurns; turns > 0; turns--) await setImmediate();
          context.close();
        })();
      await setImmediate();
    }
    for (let turns = 0; open.size > 0 && turns < TURNS_MAX; turns++) await setImmediate();
    const stuck = open.size;
    for (const context of open) context.close();
    const left = Object.values(server.budgets)
      .flatMap((resources) => Object.entries(resources))
      .filter(([, { bytes, ended, waiting }]) => bytes + ended + waiting !== 0);
    assert.deepEqual([seen.faults, stuck, left.map(([use]) => use)], [[], 0, []]);
  });
  await fc.assert(property, { numRuns: 150 });
  assert.ok(seen.waits > 500, `${seen.waits} waits`);
});
