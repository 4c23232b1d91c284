/** Makes records of what a running Consul shows of its ACLs, for an import. */
import { CaucusError } from "@caucus/base";
import {
  type AclRecord,
  type AclType,
  ANONYMOUS_TOKEN,
  BOOTSTRAPPED,
  BUILT_IN_ACLS,
} from "@caucus/kv";
import { invalid, quote } from "@caucus/server/http";
import { Fields } from "../writes/fields.ts";
import { type AclKind, type AclScene, draftIn, idOf, recordOf } from "./acl-kind.ts";
import { BINDING_RULES, METHODS } from "./auth-methods.ts";
import { POLICIES, ROLES, TOKENS } from "./tokens.ts";

const KINDS: readonly AclKind[] = [POLICIES, ROLES, METHODS, BINDING_RULES, TOKENS];

export class AclCopy implements AclScene {
  readonly isImport = true;
  readonly datacenter: string;
  readonly nowMs: number;
  readonly #records = new Map<string, AclRecord>();
  /** The aliases of the policies and roles that could not be copied. */
  readonly #refused: string[] = [];

  constructor(datacenter: string, nowMs: number) {
    this.datacenter = datacenter.toLowerCase();
    this.nowMs = nowMs;
  }

  /** Whatever a record names comes before it. */
  get records(): readonly AclRecord[] {
    return [
      ...this.#records.values(),
      recordOf("bootstrap", { id: idOf(BOOTSTRAPPED), document: {} }),
    ];
  }

  byId(type: AclType, id: string): AclRecord | undefined {
    const name = `${type}/${id.toLowerCase()}`;
    return this.#records.get(name) ?? BUILT_IN_ACLS.find((each) => each.name === name);
  }

  /** Consul names all links by their ids, and has no two records of one name. */
  byAlias(): undefined {
    return undefined;
  }

  /**
   * Add the types in the order of `KINDS`. Resolves with warnings about what has no effect.
   * @throws CaucusError `invalid_argument` for what can't be copied, or names something that was not
   */
  async add(type: AclType, shown: Readonly<Record<string, unknown>>): Promise<readonly string[]> {
    try {
      return await this.#add(type, shown);
    } catch (thrown) {
      if (type === "policy" || type === "role")
        this.#refused.push(`${type}/${shown["Name"]}`.toLowerCase());
      const method = type === "rule" ? this.byId("method", `${shown["AuthMethod"]}`) : undefined;
      if (method === undefined || !["policy", "role"].includes(`${shown["BindType"]}`))
        throw thrown;
      for (const { name, parent } of this.#records.values())
        if (name === method.name || parent === method.name) this.#records.delete(name);
      throw invalid(
        `${CaucusError.from(thrown).message}; a login might then lack a deny, so the auth method ${quote(idOf(method.name))} is left behind with all its rules`,
      );
    }
  }

  async #add(type: AclType, shown: Readonly<Record<string, unknown>>): Promise<readonly string[]> {
    const kind = KINDS.find((each) => each.type === type) as AclKind;
    const before = this.byId(type, `${shown[kind.idField]}`);
    if (before !== undefined && before.name !== ANONYMOUS_TOKEN) return [];
    const body = before === undefined ? shown : { ...shown, SecretID: "", Local: false };
    const warnings: string[] = [];
    const unknown = (name: string): void =>
      void warnings.push(`the field ${quote(name)} has no effect`);
    const draft = await draftIn(kind, new Fields(`the ${type}`, body, { unknown }), this, before);
    if (type === "rule") this.#refuseLostBinding(`${shown["BindType"]}/${shown["BindName"]}`);
    const record = recordOf(type, draft, before);
    this.#records.set(record.name, record);
    return [...warnings, ...((draft.document["Warnings"] ?? []) as readonly string[])];
  }

  /** A login skips a policy or role that does not exist. Variables in `bound` can stand for any text. */
  #refuseLostBinding(bound: string): void {
    const [head = "", tail] = bound.toLowerCase().split(/\$\{.*\}/s);
    const lost = this.#refused.find((alias) =>
      tail === undefined ? alias === head : alias.startsWith(head) && alias.endsWith(tail),
    );
    if (lost !== undefined)
      throw invalid(`they can bind ${quote(idOf(lost))}, which is left behind`);
  }
}
