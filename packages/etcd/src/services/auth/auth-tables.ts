/** What the calls on users and on roles share: how they read and change them. */
import { compareTexts } from "@caucus/base";
import {
  AUTH_RECORDS_MAX,
  type Permissions,
  type RecordIn,
  type RoleRecord,
  readRole,
  USER_PREFIXES,
} from "@caucus/kv";
import { type AccessControl, toHave } from "@caucus/node";
import { type AuthChange, changeAuth } from "@caucus/server";
import type { Header } from "../../calls/member-view.ts";
import type { CallContext, MethodOptions } from "../../calls/method.ts";
import { etcdError, Status } from "../../calls/status.ts";
import type { ServiceParts } from "../service-parts.ts";
import { etcdUserName, ourRoleName, ourUserName } from "./names.ts";

export const NEEDS_SECRET =
  "authentication needs a secret; run `caucus secret create`, and start all members with --secret-file";

/** The options of a call below `auth/` that changes something. */
export function changing(path: string): MethodOptions<unknown> {
  return { paths: [`auth/${path}`], access: "auth:manage", kind: "plain", isWrite: true };
}

/** All its names are etcd's. It throws Status. */
export class AuthTables {
  readonly #parts: ServiceParts;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  get isOff(): boolean {
    return this.#parts.server.anybody !== undefined;
  }

  get access(): AccessControl {
    const { access, security } = this.#parts.server.config;
    if (access !== undefined && security !== undefined) return access;
    throw new Status("failedPrecondition", `caucus: ${NEEDS_SECRET}`);
  }

  get #hasEtcdUsers(): boolean {
    return this.#parts.server.config.access?.hasEtcdUsers === true;
  }

  /** With etcd's users, a name such as `token:x` is that of a user like any other. */
  ourUserName(name: string): string {
    return this.#hasEtcdUsers ? USER_PREFIXES.password + name : ourUserName(name);
  }

  userNames(): string[] {
    const names = this.all("user").map(({ name }) => name);
    if (!this.#hasEtcdUsers) return names.map(etcdUserName).sort(compareTexts);
    const prefix = USER_PREFIXES.password;
    return names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
  }

  user(name: string): RecordIn<"user"> {
    const found = this.access.read("user", this.ourUserName(name));
    if (found === undefined) throw etcdError("user name not found");
    return found;
  }

  role(name: string): RoleRecord {
    const found = readRole(this.access.view().state, ourRoleName(name));
    if (found === undefined) throw etcdError("role name not found");
    return found;
  }

  /** Without a secret there are none. That is no error, because some clients list them as a probe. */
  all<Table extends "role" | "user">(table: Table): readonly RecordIn<Table>[] {
    if (this.isOff) return [];
    return this.access.list(table, "", AUTH_RECORDS_MAX);
  }

  /** Makes the next reads linearizable. They take `auth:manage`, unless they concern the caller itself. */
  async beforeReading(
    { caller, options }: CallContext,
    isOwn: (permissions: Permissions) => boolean = () => false,
  ): Promise<Header> {
    await this.#parts.server.service.history(options);
    await caller.require([]);
    const { permissions } = caller;
    if (permissions === undefined || !isOwn(permissions))
      await caller.require([toHave("auth:manage")]);
    return this.#parts.member.header();
  }

  /** `plan` is called again if users or roles change meanwhile. */
  async change(
    { caller, options }: CallContext,
    plan: () => AuthChange,
  ): Promise<{ header: Header }> {
    const revision = await changeAuth(this.access, caller, options, plan);
    return { header: this.#parts.member.header(revision) };
  }
}
