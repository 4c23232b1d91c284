/** The ways to read keys through a node, each with what it must find. */
import { claimRange, type KeyEntry, type KeyRange, leaseOfSession, rangeOf } from "@caucus/kv";
import type { ReadOptions } from "@caucus/node";
import type { ClusterNode } from "@caucus/node/testing";
import { keyText } from "../../kernel/state-image.ts";
import { type KeyRecords, recordText } from "../../raft/reference-state.ts";
import { type RangeReading, recordsIn } from "../checkers/whole-deletions.ts";

export interface RangeRead {
  readonly name: string;
  ask(service: ClusterNode["service"], options: ReadOptions): Promise<RangeReading>;
}

const LIMIT = 100;

export function getOf(key: Uint8Array): RangeRead {
  return {
    name: `a get of ${keyText(key)}`,
    async ask(service, options) {
      const { record, revision } = await service.get(key, options);
      return readingOf(
        rangeOf({ key }),
        record ? [{ key, record }] : [],
        options.revision ?? revision,
      );
    },
  };
}

export function listOf(range: KeyRange): RangeRead {
  return {
    name: `a list from ${keyText(range.from)}`,
    async ask(service, options) {
      const { entries, revision } = await service.list(range, LIMIT, options);
      return readingOf(range, entries, options.revision ?? revision);
    },
  };
}

/** The first keys of a range, and the key after them. */
export function pageOf(
  range: KeyRange,
  limit: number,
  seen: (next: Uint8Array | undefined) => void,
): RangeRead {
  return {
    name: `a page of ${limit} from ${keyText(range.from)}`,
    async ask(service, options) {
      const { entries, next, revision } = await service.list(range, limit, options);
      seen(next);
      const { found } = readingOf(range, entries, revision);
      const wanted = (records: KeyRecords): string => {
        const all = [...recordsIn(records, range)];
        return `${textOf(new Map(all.slice(0, limit)))} before ${all[limit]?.[0]}`;
      };
      return {
        revision: options.revision ?? revision,
        found: `${found} before ${next && keyText(next)}`,
        wanted,
      };
    },
  };
}

export function countOf(range: KeyRange): RangeRead {
  return {
    name: `a count from ${keyText(range.from)}`,
    async ask(service, options) {
      const { count, revision } = await service.count(range, options);
      const wanted = (records: KeyRecords): string => `${recordsIn(records, range).size}`;
      return { revision: options.revision ?? revision, found: `${count}`, wanted };
    },
  };
}

export function transactionOf(keys: KeyRange): RangeRead {
  const get = { kind: "get", keys, revision: undefined, returns: "records", limit: 0 } as const;
  return {
    name: `a transaction that reads from ${keyText(keys.from)}`,
    async ask(service, options) {
      const command = { kind: "transact", conditions: [], success: [get], failure: [] } as const;
      const { results, revision } = await service.transact(command, options);
      return readingOf(keys, results[0]?.kind === "get" ? results[0].entries : [], revision);
    },
  };
}

export function lockOf(lock: Uint8Array): RangeRead {
  return {
    name: `a read of the lock ${keyText(lock)}`,
    async ask(service, options) {
      const { holder, revision, waiters } = await service.getLock(lock, options);
      const wanted = (records: KeyRecords): string => {
        const claims = [...recordsIn(records, claimRange(lock)).values()];
        const [first] = claims.sort((a, b) => a.createRevision - b.createRevision);
        return `${recordText(first)} before ${Math.max(0, claims.length - 1)}`;
      };
      return { revision, found: `${recordText(holder?.record)} before ${waiters}`, wanted };
    },
  };
}

export function leaseOf(lease: bigint): RangeRead {
  return {
    name: `a read of lease ${lease}`,
    async ask(service, options) {
      const page = { from: new Uint8Array(0), limit: LIMIT };
      const { keyCount, keys, revision } = await service.getLease(lease, page, options);
      const wanted = (records: KeyRecords): string => {
        const own = keysOfLease(records, lease);
        return `${own.length}: ${own}`;
      };
      return { revision, found: `${keyCount}: ${keys.map(keyText)}`, wanted };
    },
  };
}

/** Lists one lease: the first one from this id on. */
export function leasesFrom(first: bigint): RangeRead {
  return {
    name: `a list of leases from ${first}`,
    async ask(service, options) {
      const { leases, revision } = await service.listLeases(first - 1n, 1, options);
      const wanted = (records: KeyRecords): string =>
        `${leases.map(({ lease }) => keysOfLease(records, lease).length)}`;
      return { revision, found: `${leases.map(({ keyCount }) => keyCount)}`, wanted };
    },
  };
}

/** The lease of a session of Consul has the keys that the session holds. */
function keysOfLease(records: KeyRecords, lease: bigint): readonly string[] {
  return [...records].flatMap(([key, record]) =>
    [record.lease, leaseOfSession(record.consul?.holder ?? "")].includes(lease) ? [key] : [],
  );
}

function readingOf(range: KeyRange, entries: readonly KeyEntry[], revision: number): RangeReading {
  const found = textOf(new Map(entries.map(({ key, record }) => [keyText(key), record])));
  return { revision, found, wanted: (records) => textOf(recordsIn(records, range)) };
}

function textOf(records: KeyRecords): string {
  return [...records].map(([key, record]) => `${key}: ${recordText(record)}`).join();
}
