/**
 * What the identity file stores in addition to the identity: a single text that is opaque to
 * storage.
 */
import type { ClusterId, Member } from "@caucus/raft";
import type { BootstrapPromise } from "@caucus/rpc";
import { discardStorage, type IdentityStore, type StoredIdentity } from "@caucus/storage";

/**
 * What a node has durably committed itself to.
 * `promise`: to belong to a cluster that this node or another one is about to create. A founder
 * keeps its own promise afterwards, which marks it as the founder.
 * `joining`: to become a voter in the cluster that has added it at its request.
 * `yields`: to stop serving, because its cluster was created by a node that had lost its disk. The
 * cluster gives way to the one that this founder had belonged to.
 */
export type Intention =
  | {
      readonly kind: "promise";
      readonly promise: BootstrapPromise;
      /** Only in the asker's own promise: the new cluster's membership policy is automatic. */
      readonly automatic?: true;
    }
  | {
      readonly kind: "joining";
      /** The node found the cluster by gossip; no operator told it to join. */
      readonly nominated?: true;
    }
  | ({ readonly kind: "yields" } & Yielding);

/** Why a node no longer serves anything: its cluster gives way to another one. */
export interface Yielding {
  /** The winning cluster. */
  readonly to: ClusterId;
  /** gRPC addresses of its members. */
  readonly addresses: readonly string[];
}

/** What a node without a cluster remembers from earlier starts (N43). */
export interface Memory {
  /** gRPC addresses of nodes that it met. */
  readonly peers: readonly string[];
  /** The cluster to return to, if `caucus rejoin` has emptied the data directory. */
  readonly returnsTo: ClusterId | undefined;
}

type Holder = Pick<IdentityStore, "current">;

const FORMAT = 1;

/**
 * @throws Error if the format is unknown. Damage is found earlier, by the identity file's checksum.
 */
export function readIntention(identity: Holder): Intention | undefined {
  const stored = readStored(identity);
  return stored.kind === undefined ? undefined : (stored as Intention);
}

/** The node's promise, if any. A founder keeps its own promise even after its cluster exists. */
export function readPromise(identity: Holder): BootstrapPromise | undefined {
  const intention = readIntention(identity);
  return intention?.kind === "promise" ? intention.promise : undefined;
}

export function readMemory(identity: Holder): Memory {
  const { peers, returnsTo } = readRemembered(identity);
  return { peers, returnsTo };
}

/** Members that have left the cluster of this node. */
export function readFormer(identity: Holder): readonly Member[] {
  return readRemembered(identity).former;
}

/** Clusters that have yielded to the one that this node belongs or returns to. */
export function readEnded(identity: Holder): readonly ClusterId[] {
  return readRemembered(identity).ended;
}

/**
 * Resolves once the intention is on disk. If the node is a member, also drops the remembered peers,
 * because the log names them.
 */
export function writeIntention(
  identity: IdentityStore,
  intention: Intention | undefined,
): Promise<void> {
  return identity.changePromise((current) => {
    const remembered = readRemembered({ current });
    if (current.cluster === undefined) return encode(intention, remembered);
    return encode(intention, { ...remembered, peers: [], returnsTo: undefined });
  });
}

/** Resolves once the memory is on disk. */
export function writeMemory(identity: IdentityStore, memory: Memory): Promise<void> {
  return remember(identity, () => memory);
}

/** `change` maps the old list of former members to the new one. Resolves once that is on disk. */
export function changeFormer(
  identity: IdentityStore,
  change: (former: readonly Member[]) => readonly Member[],
): Promise<void> {
  return remember(identity, ({ former }) => ({ former: change(former) }));
}

/** `change` maps the old list of ended clusters to the new one. Resolves once that is on disk. */
export function changeEnded(
  identity: IdentityStore,
  change: (ended: readonly ClusterId[]) => readonly ClusterId[],
): Promise<void> {
  return remember(identity, ({ ended }) => ({ ended: change(ended) }));
}

/**
 * What a data directory still knows after `caucus rejoin` has emptied it: the cluster to return to,
 * and which clusters have ended, possibly including its own.
 */
export function memoryOfDiscarded(current: StoredIdentity): string | undefined {
  const { cluster } = current;
  const intention = readIntention({ current });
  const { ended, peers, returnsTo } = readRemembered({ current });
  if (intention?.kind === "yields") {
    const { addresses, to } = intention;
    const own = cluster === undefined ? [] : [cluster];
    return encode(undefined, {
      peers: addresses,
      returnsTo: to,
      former: [],
      ended: [...own, ...ended],
    });
  }
  return encode(undefined, { peers, returnsTo: cluster ?? returnsTo, former: [], ended });
}

/** Everything stored in addition to the intention. */
interface Remembered extends Memory {
  readonly former: readonly Member[];
  readonly ended: readonly ClusterId[];
}

type Stored = { readonly kind?: Intention["kind"] } & Partial<Remembered>;

function readRemembered(identity: Holder): Remembered {
  const { ended = [], former = [], peers = [], returnsTo } = readStored(identity);
  return { ended, former, peers, returnsTo };
}

/** Changes only the fields that `change` returns. The others and the intention stay the same. */
function remember(
  identity: IdentityStore,
  change: (remembered: Remembered) => Partial<Remembered>,
): Promise<void> {
  return identity.changePromise((current) => {
    const remembered = readRemembered({ current });
    return encode(readIntention({ current }), { ...remembered, ...change(remembered) });
  });
}

function readStored({ current }: Holder): Stored {
  if (current.promise === undefined) return {};
  const { format, ...stored } = JSON.parse(current.promise) as Stored & { readonly format: number };
  if (format === FORMAT) return stored;
  throw new Error(
    `the bootstrap promise has format ${format}, but this build of Caucus knows only format ${FORMAT}`,
  );
}

function encode(intention: Intention | undefined, memory: Remembered): string | undefined {
  const { ended, former, peers, returnsTo } = memory;
  const isEmpty = peers.length + former.length + ended.length === 0 && returnsTo === undefined;
  if (intention === undefined && isEmpty) return undefined;
  // An intention read from disk still carries the old remembered fields: overwrite all of them.
  const remembered = {
    peers: orNothing(peers),
    returnsTo,
    former: orNothing(former),
    ended: orNothing(ended),
  };
  return JSON.stringify({ format: FORMAT, ...intention, ...remembered });
}

function orNothing<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}

/**
 * Removes the log and state of a stopped member. The member keeps its label and gets a new key. Its
 * directory remembers the cluster (N45): when started again, the node returns to that cluster, or
 * waits until it can. Resolves and rejects like `discardStorage` of `@caucus/storage`.
 */
export function discardData(root: string): Promise<{ readonly label: number | undefined }> {
  return discardStorage(root, memoryOfDiscarded);
}
