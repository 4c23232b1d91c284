/** Finds out whom a running etcd serves. It never changes anything. */
import { CaucusError, DecodeError } from "@caucus/base";
import { CallError } from "@caucus/grpc";
import { CODES } from "../calls/status.ts";
import { Auth, Cluster, KV, Maintenance } from "../generated/rpc_pb.ts";
import { NO_BOUND } from "../services/auth/permissions.ts";
import { Connection, type ConnectionOptions } from "./connection.ts";
import { askEach, type EtcdCalls } from "./etcd-calls.ts";
import { EtcdDatabase } from "./etcd-database.ts";
import { etcdFlagsIn } from "./etcd-flags.ts";
import { type EtcdGuard, type EtcdRights, type EtcdUser, rightsOf } from "./etcd-rights.ts";
import { spool } from "./spool.ts";

export interface LiveAccessOptions {
  /** Has room for a snapshot, which is fetched only if etcd has users. */
  readonly spoolFolder: string;
  /** The text of `/metrics`; empty if it can't be read. */
  metrics(): Promise<string>;
  /** The same for `/debug/vars`. */
  readonly debugVars?: (() => Promise<string>) | undefined;
}

export class LiveAccess {
  readonly #calls: EtcdCalls;
  readonly #options: LiveAccessOptions;
  /** Only a snapshot has the hashes, so they are kept while `version` stays. */
  #hashed: { readonly version: string; readonly users: ReadonlyMap<string, EtcdUser> } | undefined;
  #noticesPasswords = true;

  constructor(calls: EtcdCalls, options: LiveAccessOptions) {
    this.#calls = calls;
    this.#options = options;
  }

  /** Only root may read users and roles, and for others they are left behind. */
  async rights(): Promise<EtcdRights> {
    const guard = await this.#guard();
    const { version } =
      (await this.#calls.call(Maintenance.method.status, {}).catch(unlessRefused)) ?? {};
    const none = { ...guard, version, roles: new Map(), users: new Map() };
    try {
      const rights = rightsOf({ ...none, roles: await this.#roles(), users: await this.#users() });
      if (this.#noticesPasswords) return rights;
      const line =
        "This etcd does not tell when a password changes. One that changes during the import may keep its old value";
      return { ...rights, differences: [...rights.differences, line] };
    } catch (thrown) {
      unlessRefused(thrown);
      const { code, message } = CaucusError.from(thrown);
      const why = code === "permission_denied" ? "only root may read them" : message;
      // Other programs with etcd's API have no users to list.
      const leftBehind = guard.hasAuth ? [`all users and roles: ${why}`] : [];
      return { ...rightsOf(none), leftBehind };
    }
  }

  /** Fetches the passwords anew if they may have changed. */
  async prepare(): Promise<unknown> {
    return await this.#usersWithHashes().catch(unlessRefused);
  }

  async #roles(): Promise<Parameters<typeof rightsOf>[0]["roles"]> {
    const { roles } = await this.#calls.call(Auth.method.roleList, {});
    return askEach(
      roles,
      async (role) => (await this.#calls.call(Auth.method.roleGet, { role })).perm,
    );
  }

  async #users(): Promise<ReadonlyMap<string, EtcdUser>> {
    const { hashed, names } = await this.#usersWithHashes();
    return askEach(names, async (name) => {
      const { roles } = await this.#calls.call(Auth.method.userGet, { name });
      return { roles, hash: hashed.get(name)?.hash };
    });
  }

  async #usersWithHashes(): Promise<{ names: string[]; hashed: ReadonlyMap<string, EtcdUser> }> {
    const { users: names } = await this.#calls.call(Auth.method.userList, {});
    if (names.length === 0) return { names, hashed: new Map() };
    const version = JSON.stringify([await this.#authRevision(), names]);
    if (this.#hashed?.version !== version)
      this.#hashed = { version, users: await this.#snapshotUsers() };
    return { names, hashed: this.#hashed.users };
  }

  /** etcd 3.4 lacks the call, and has the number only among its metrics. */
  async #authRevision(): Promise<string | undefined> {
    const status = await this.#calls.call(Auth.method.authStatus, {}).catch(unlessRefused);
    const revision =
      status?.authRevision.toString() ??
      /^etcd_debugging_auth_revision (\S+)$/m.exec(await this.#options.metrics())?.[1];
    this.#noticesPasswords = revision !== undefined;
    return revision;
  }

  async #snapshotUsers(): Promise<ReadonlyMap<string, EtcdUser>> {
    const { connection, options } = this.#calls;
    async function* blobs(): AsyncGenerator<Uint8Array> {
      for await (const { blob } of connection.stream(Maintenance.method.snapshot, {})) yield blob;
    }
    const fetching = this.#calls.attempt(() => spool(blobs(), this.#options.spoolFolder));
    const file = await fetching.catch(unlessRefused);
    try {
      return file ? (await EtcdDatabase.open(file, options.signal)).users() : new Map();
    } catch (thrown) {
      // Such is the snapshot of another program with etcd's API.
      if (thrown instanceof DecodeError) return new Map();
      throw thrown;
    } finally {
      await file?.close();
    }
  }

  /** All TLS addresses of a member have the same guard, but a plain one tells nothing about it. */
  async #guard(): Promise<EtcdGuard> {
    const { url } = this.#calls.options;
    const { certificates, hasAuth } = await this.#probe();
    const flags = etcdFlagsIn((await this.#options.debugVars?.()) ?? "");
    const list = await this.#calls.call(Cluster.method.memberList, {}).catch(unlessRefused);
    const urls = [
      url,
      ...(list?.members.flatMap(({ clientURLs }) => clientURLs) ?? []),
      ...(flags["listen-client-urls"]?.split(",") ?? []),
      ...(flags["listen-client-http-urls"]?.split(",") ?? []),
    ];
    const usesTls = (one: string): boolean => /^\s*(https|unixs):/i.test(one);
    const hasTls = urls.some(usesTls);
    const listeners = { hasTls, flags, plain: [...new Set(urls.filter((one) => !usesTls(one)))] };
    return { hasAuth, listeners, certificates: hasTls && !usesTls(url) ? "unknown" : certificates };
  }

  /** Asks as a client without a password would, and then as one without a certificate too. */
  async #probe(): Promise<EtcdGuard> {
    const { options } = this.#calls;
    const { cert: _cert, key: _key, ...trust } = options.tls;
    const withCertificate = await this.#calls.attempt(async () => {
      const refusal = await refusalOf(options);
      if (refusal?.status === CODES.unavailable) throw refusal;
      return refusal;
    });
    const without = options.tls.cert
      ? await refusalOf({ ...options, tls: trust })
      : withCertificate;
    const isRequired =
      without?.status === CODES.unavailable || without?.status === CODES.failedPrecondition;
    const isUnnamed = withCertificate?.message.includes("user name is empty") === true;
    const hasAuth = isRequired ? await hasAuthOn(options) : without !== undefined;
    return { hasAuth, certificates: !isRequired ? "none" : isUnnamed ? "unnamed" : "required" };
  }
}

/** Passes on the errors that say nothing about rights or about what this etcd can do. */
export function unlessRefused(thrown: unknown): undefined {
  const isOfEtcd = thrown instanceof CaucusError && thrown.message.startsWith("etcd at ");
  if (isOfEtcd && thrown.code !== "unavailable" && thrown.code !== "overloaded") return undefined;
  throw thrown;
}

function refusalOf(options: ConnectionOptions): Promise<CallError | undefined> {
  return failureOf(options, (connection) =>
    connection.call(KV.method.range, { key: NO_BOUND, countOnly: true }),
  );
}

async function hasAuthOn(options: ConnectionOptions): Promise<boolean> {
  const failure = await failureOf(options, (connection) =>
    connection.call(Auth.method.authenticate, {}),
  );
  return failure?.message.includes("authentication is not enabled") !== true;
}

async function failureOf(
  options: ConnectionOptions,
  call: (connection: Connection) => Promise<unknown>,
): Promise<CallError | undefined> {
  const connection = new Connection(options);
  try {
    await call(connection);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof CallError) return thrown;
    throw thrown;
  } finally {
    connection.close();
  }
}
