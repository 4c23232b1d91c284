/** Makes records of what a running Consul shows of its ACLs, for an import. */
import {
  type AclRecord,
  type AclType,
  ANONYMOUS_TOKEN,
  BOOTSTRAPPED,
  BUILT_IN_ACLS,
} from "@caucus/kv/internal";
import { Fields } from "../writes/fields.ts";
import { type AclKind, type AclScene, idOf, recordOf } from "./acl-kind.ts";
import { BINDING_RULES, METHODS } from "./auth-methods.ts";
import { POLICIES, ROLES, TOKENS } from "./tokens.ts";

const KINDS: readonly AclKind[] = [POLICIES, ROLES, METHODS, BINDING_RULES, TOKENS];

export class AclCopy implements AclScene {
  readonly isImport = true;
  readonly datacenter: string;
  readonly nowMs: number;
  readonly #records = new Map<string, AclRecord>();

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
   * Add the types in the order of `KINDS`. Resolves with the warnings about a policy.
   * @throws CaucusError `invalid_argument` for what can't be copied, or names something that was not
   */
  async add(type: AclType, shown: Readonly<Record<string, unknown>>): Promise<readonly string[]> {
    const kind = KINDS.find((each) => each.type === type) as AclKind;
    const before = this.byId(type, `${shown[kind.idField]}`);
    if (before !== undefined && before.name !== ANONYMOUS_TOKEN) return [];
    const body = before === undefined ? shown : { ...shown, SecretID: "", Local: false };
    const draft = await kind.read(new Fields(`the ${type}`, body), this, before);
    const record = recordOf(type, draft, before);
    this.#records.set(record.name, record);
    return (draft.document["Warnings"] ?? []) as readonly string[];
  }
}
