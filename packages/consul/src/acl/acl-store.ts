/** The records of Consul's ACLs on a member, for one request or pass over them. */
import { hash } from "node:crypto";
import { CaucusError, processScheduler } from "@caucus/base";
import {
  ACL_CHANGED,
  type AclRecord,
  type AclType,
  BUILT_IN_ACLS,
  isOrphan,
  readAcl,
  readAclByAlias,
} from "@caucus/kv";
import type { AccessControl, Command } from "@caucus/node";
import { writeOptionsOf } from "../calls/reading.ts";
import { KnownRefusal } from "../calls/refusals.ts";
import type { ConsulCall, ConsulContext } from "../calls/routes.ts";
import {
  type AclKind,
  type AclScene,
  type Draft,
  documentOf,
  idOf,
  recordOf,
  unlessEmpty,
} from "./acl-kind.ts";
import { HIDDEN } from "./tokens.ts";

/** A policy can have half a megabyte, and a token has some hundred bytes. */
const PAGE_POLICIES = 20;
const PAGE_OTHERS = 200;
/** Each failed attempt means that another client's change of the same record or name has succeeded. */
const ATTEMPTS_MAX = 32;

/** With `asMember`, the route has judged the client itself. */
export function storeOf(call: ConsulCall, context: ConsulContext, asMember = false): AclStore {
  const { access, security } = context.config;
  if (security === undefined) throw new KnownRefusal(401, "ACL support disabled");
  if (access === undefined) throw new CaucusError("unavailable", "only a member can answer this");
  return new AclStore(access, call.query.datacenter, (command) =>
    asMember
      ? access.writeAsMember(command)
      : call.request.caller.keyValues.write(command, writeOptionsOf(call, context)),
  );
}

export class AclStore implements AclScene {
  readonly isImport = false;
  readonly datacenter: string;
  readonly #access: AccessControl;
  readonly #write: (command: Command) => Promise<unknown>;
  /** A list of tokens names the same few policies again and again. */
  readonly #names = new Map<string, unknown>();

  constructor(
    access: AccessControl,
    datacenter: string,
    write: (command: Command) => Promise<unknown>,
  ) {
    this.datacenter = datacenter;
    this.#access = access;
    this.#write = write;
  }

  get nowMs(): number {
    return this.#access.dateMs();
  }

  /** Rises with every change of any record. */
  get index(): number {
    return this.#access.auth.version + 1;
  }

  catchUp(): Promise<unknown> {
    return this.#access.catchUp();
  }

  byId(type: AclType, id: string): AclRecord | undefined {
    return this.#live(readAcl(this.#access.view().state, `${type}/${id.toLowerCase()}`));
  }

  byAlias(type: AclType, alias: string): AclRecord | undefined {
    return this.#live(readAclByAlias(this.#access.view().state, `${type}/${alias.toLowerCase()}`));
  }

  async *pages(type: AclType): AsyncGenerator<readonly AclRecord[]> {
    const isOfType = ({ name }: AclRecord): boolean => name.startsWith(`${type}/`);
    yield BUILT_IN_ACLS.filter((each) => isOfType(each) && !this.#access.read("acl", each.name));
    const size = type === "token" || type === "rule" ? PAGE_OTHERS : PAGE_POLICIES;
    for (let after: string | undefined = `${type}/`; after !== undefined;) {
      const from: string = after;
      const read = (): AclRecord[] => this.#access.list("acl", from, size).filter(isOfType);
      const page: readonly AclRecord[] = await processScheduler.call("long", read);
      after = page[size - 1]?.name;
      yield page.filter((record) => this.#live(record));
    }
  }

  /** K143: `draw` runs again if what it has read changes before the put. Resolves with what Consul shows. */
  async put(
    kind: AclKind,
    draw: () => Promise<{ draft: Draft; before?: AclRecord | undefined }>,
  ): Promise<object> {
    for (let attempt = 1; ; attempt++) {
      await this.catchUp();
      const { before, draft } = await draw();
      const record = recordOf(kind.type, draft, before);
      try {
        await this.#write({ kind: "put-auth-record", record });
      } catch (thrown) {
        if (!CaucusError.from(thrown).message.includes(ACL_CHANGED) || attempt === ATTEMPTS_MAX)
          throw thrown;
        // A record that has ended keeps its names until it is swept.
        if (before === undefined) await this.#dropEnded(record);
        continue;
      }
      // The record is written, so its secret must reach the client even if its indexes can't.
      await this.catchUp().catch(() => {});
      return this.show(kind, this.#access.read("acl", record.name) ?? record, draft.secret);
    }
  }

  async delete({ name }: Pick<AclRecord, "name">): Promise<void> {
    await this.#write({ kind: "delete-auth-record", table: "acl", name });
  }

  show(
    { idField, type }: AclKind,
    record: AclRecord,
    secret: string = HIDDEN,
  ): Record<string, unknown> {
    const linked = (of: AclType): readonly object[] | undefined =>
      unlessEmpty(
        record.links.flatMap((name) => {
          const Name = name.startsWith(`${of}/`) ? this.#nameOf(name) : undefined;
          return Name === undefined ? [] : { ID: idOf(name), Name };
        }),
      );
    return {
      [idField]: idOf(record.name),
      ...(type === "token" ? { SecretID: secret, Local: false, CreateTime: new Date(0) } : {}),
      ...documentOf(record),
      Policies: linked("policy"),
      Roles: linked("role"),
      Hash: hash(
        "sha256",
        Buffer.concat([record.document, Buffer.from(record.links.join())]),
        "base64",
      ),
      CreateIndex: record.createIndex,
      ModifyIndex: record.modifyIndex,
    };
  }

  #nameOf(link: string): unknown {
    if (!this.#names.has(link)) {
      const record = readAcl(this.#access.view().state, link);
      this.#names.set(link, record && documentOf(record)["Name"]);
    }
    return this.#names.get(link);
  }

  async #dropEnded({ alias, name }: AclRecord): Promise<void> {
    const { state } = this.#access.view();
    for (const holder of [readAcl(state, name), readAclByAlias(state, alias)])
      if (holder !== undefined && this.#live(holder) === undefined) await this.delete(holder);
  }

  #live(record: AclRecord | undefined): AclRecord | undefined {
    if (record === undefined || isOrphan(this.#access.view().state, record)) return undefined;
    return record.expiresAtMs === 0 || record.expiresAtMs > this.nowMs ? record : undefined;
  }
}
