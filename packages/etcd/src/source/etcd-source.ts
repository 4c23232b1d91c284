import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { CaucusError, printable } from "@caucus/base";
import { CallError } from "@caucus/grpc/internal";
import { type KeyEntry, keyAfter } from "@caucus/kv";
import type { ImportSource } from "@caucus/node";
import { CODES } from "../calls/status.ts";
import type { KeyValue } from "../generated/mvcc_pb.ts";
import { Auth, KV, Lease, type RangeResponse } from "../generated/rpc_pb.ts";
import { NO_BOUND } from "../services/auth/permissions.ts";
import { idOf, leaseOf } from "../services/keys.ts";
import { Connection, type ConnectionOptions } from "./connection.ts";
import { type EtcdRights, rightsOf } from "./etcd-rights.ts";

interface EtcdSourceOptions extends ConnectionOptions {
  readonly user: { readonly name: string; readonly password: string } | undefined;
}

/** etcd counts the rest of a range for each page, so pages grow until they have about this size. */
const PAGE_BYTES = 8 * 1_024 * 1_024;
const PAGE_KEYS_FIRST = 16;
const PAGE_KEYS_MAX = 8_192;
const CALLS_AT_ONCE = 32;
/** Leaves room for the jump of an import, below 2^53. */
const NUMBER_MAX = 2n ** 52n;

/**
 * Reads a running etcd, and never writes to it. It speaks gRPC, because the JSON gateway may be off,
 * and refuses most client certificates. Throws CaucusError.
 */
export class EtcdSource implements ImportSource {
  readonly #options: EtcdSourceOptions;
  readonly #connection: Connection;
  #rights: Promise<EtcdRights> | undefined;

  constructor(options: EtcdSourceOptions) {
    this.#options = options;
    this.#connection = new Connection(options);
  }

  async head(): ReturnType<ImportSource["head"]> {
    const all = { key: NO_BOUND, rangeEnd: NO_BOUND, countOnly: true };
    const { count, header } = await this.#call(KV.method.range, all);
    const revision = numberOf("revision", header?.revision ?? 0n);
    return { cluster: header?.clusterId ?? 0n, revision, keys: Number(count) };
  }

  async *pages(revision: number, keysOnly: boolean): AsyncGenerator<readonly KeyEntry[]> {
    const range = { rangeEnd: NO_BOUND, revision: BigInt(revision), keysOnly };
    let key: Uint8Array = NO_BOUND;
    let limit = PAGE_KEYS_FIRST;
    for (;;) {
      let page: RangeResponse;
      try {
        page = await this.#call(KV.method.range, { ...range, key, limit: BigInt(limit) });
      } catch (thrown) {
        if (limit === 1 || CaucusError.from(thrown).code !== "overloaded") throw thrown;
        limit = Math.ceil(limit / 8);
        continue;
      }
      const last = page.kvs.at(-1);
      if (last === undefined) return;
      yield page.kvs.map(entryOf);
      if (!page.more) return;
      key = keyAfter(last.key);
      const bytes = page.kvs.reduce((sum, one) => sum + one.key.length + one.value.length, 1);
      limit = Math.min(2 * limit, Math.ceil((limit * PAGE_BYTES) / bytes), PAGE_KEYS_MAX);
    }
  }

  async leases(): Promise<readonly bigint[]> {
    const { leases } = await this.#call(Lease.method.leaseLeases, {});
    return leases.map(({ ID }) => leaseOf(ID));
  }

  async ttlsMs(leases: readonly bigint[]): Promise<ReadonlyMap<bigint, number>> {
    const all = await askEach(leases, async (lease) => {
      const { grantedTTL } = await this.#call(Lease.method.leaseTimeToLive, { ID: idOf(lease) });
      return Number(grantedTTL) * 1_000;
    });
    return new Map([...all].filter(([, ttlMs]) => ttlMs > 0));
  }

  /** They are read once. Only root may read them, and for others they are left behind. */
  rights(): Promise<EtcdRights> {
    this.#rights ??= this.#readRights().catch((thrown: unknown) => {
      const { code, message } = CaucusError.from(thrown);
      if (code === "unavailable" || code === "aborted") throw thrown;
      // That is the answer of a Caucus without a secret, which has no users.
      if (message.includes("--secret-file")) return rightsOf(new Map(), new Map());
      const why = code === "permission_denied" ? "only root may read them" : message;
      return { ...rightsOf(new Map(), new Map()), leftBehind: [`all users and roles: ${why}`] };
    });
    return this.#rights;
  }

  close(): void {
    this.#connection.close();
  }

  async #readRights(): Promise<EtcdRights> {
    const { roleGet, roleList, userGet, userList } = Auth.method;
    const [{ roles }, { users }] = [await this.#call(roleList, {}), await this.#call(userList, {})];
    return rightsOf(
      await askEach(roles, async (role) => (await this.#call(roleGet, { role })).perm),
      await askEach(users, async (name) => (await this.#call(userGet, { name })).roles),
    );
  }

  async #call<Request extends DescMessage, Answer extends DescMessage>(
    method: DescMethodUnary<Request, Answer>,
    request: MessageInitShape<Request>,
  ): Promise<MessageShape<Answer>> {
    const connection = this.#connection;
    const { url, user } = this.#options;
    try {
      if (user === undefined) return await connection.call(method, request);
      if (connection.token !== undefined) {
        const answer = await connection.call(method, request).catch(unlessExpired);
        if (answer !== undefined) return answer;
        connection.token = undefined;
      }
      connection.token = (await connection.call(Auth.method.authenticate, user)).token;
      return await connection.call(method, request);
    } catch (thrown) {
      throw thrown instanceof CallError ? errorOf(url, thrown) : thrown;
    }
  }
}

async function askEach<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): Promise<Map<Item, Answer>> {
  const answers: (readonly [Item, Answer])[] = [];
  for (let at = 0; at < items.length; at += CALLS_AT_ONCE) {
    const some = items.slice(at, at + CALLS_AT_ONCE);
    answers.push(
      ...(await Promise.all(some.map(async (item) => [item, await ask(item)] as const))),
    );
  }
  return new Map(answers);
}

function unlessExpired(thrown: CallError): undefined {
  if (thrown.status !== CODES.unauthenticated) throw thrown;
  return undefined;
}

function errorOf(url: string, { message, status }: CallError): CaucusError {
  const text = `etcd at ${url} can't be read: ${printable(message.trim().slice(0, 500))}`;
  switch (status) {
    case CODES.unavailable:
      return new CaucusError("unavailable", text);
    case CODES.resourceExhausted:
      return new CaucusError("overloaded", text);
    case CODES.outOfRange:
      return new CaucusError("compacted", text);
    // etcd has this code for a missing user and for a wrong password.
    case CODES.invalidArgument:
    case CODES.unauthenticated:
    case CODES.permissionDenied:
      return new CaucusError("permission_denied", text);
    default:
      return new CaucusError("internal", text);
  }
}

function entryOf({ createRevision, key, lease, modRevision, value, version }: KeyValue): KeyEntry {
  const record = {
    value,
    createRevision: numberOf("create_revision", createRevision),
    modRevision: numberOf("mod_revision", modRevision),
    version: numberOf("version", version),
    lease: leaseOf(lease),
  };
  return { key, record };
}

function numberOf(name: string, value: bigint): number {
  if (value >= 1n && value <= NUMBER_MAX) return Number(value);
  throw new CaucusError("unsupported", `a ${name} of etcd must be from 1 to 2^52, not ${value}`);
}
