/**
 * A record holds its rules as they were read when it was saved: by that version of Caucus, and for that
 * datacenter. These functions find the records that would be read otherwise now.
 */
import { CaucusError, type Logger, processScheduler } from "@caucus/base";
import { ACL_RULES, type AclRecord, type AclRule, BUILT_IN_ACLS } from "@caucus/kv";
import type { RunningNode } from "@caucus/node";
import { CONSUL_DEFAULTS } from "../options.ts";
import { Fields } from "../writes/fields.ts";
import { type AclKind, documentOf, draftIn, idOf, isHere, recordOf } from "./acl-kind.ts";
import { AclStore } from "./acl-store.ts";
import { BINDING_RULES } from "./auth-methods.ts";
import { holdingsIn } from "./identities.ts";
import { readPolicy } from "./policy-rules.ts";
import { POLICIES, ROLES, TOKENS } from "./tokens.ts";

const MISTAKES_MAX = 1_000;

export interface AclMistake {
  readonly Type: string;
  readonly ID: string;
  readonly Name?: unknown;
  readonly Problem: string;
}

/** The first 1,000 records that would be refused now, or that would get other rules. */
export async function mistakesIn(store: AclStore): Promise<AclMistake[]> {
  const mistakes: AclMistake[] = [];
  for (const kind of [POLICIES, BINDING_RULES, ROLES, TOKENS]) {
    for await (const record of recordsOf(store, kind, kind === TOKENS)) {
      const document = documentOf(record);
      const Problem = await draftIn(kind, new Fields("the record", document), store, record).then(
        (draft) =>
          recordOf(kind.type, draft).digest === record.digest
            ? undefined
            : `its rights are not those that it would get now, in the datacenter ${store.datacenter}`,
        (thrown: unknown) => `it would be refused now: ${CaucusError.from(thrown).message}`,
      );
      if (Problem === undefined) continue;
      mistakes.push({ Type: kind.type, ID: idOf(record.name), Name: document["Name"], Problem });
      if (mistakes.length === MISTAKES_MAX) return mistakes;
    }
  }
  return mistakes;
}

/**
 * Gives the records that name datacenters their rules for this one. Call it before clients are served.
 * Only a sole member does so, as after a restore or an import: otherwise one member with a wrong flag
 * would change the rights in the whole cluster. Never rejects.
 */
export async function adoptDatacenter(
  { access, service }: Pick<RunningNode, "access" | "service">,
  logger: Logger,
  datacenter: string = CONSUL_DEFAULTS.datacenter,
): Promise<void> {
  if (service.status().configuration.members.length !== 1) return;
  const store = new AclStore(access, datacenter, (command) => access.writeAsMember(command));
  const fail = (what: string, thrown: unknown): void =>
    logger.error(
      `${what} can't be adapted to the datacenter ${datacenter}: ${CaucusError.from(thrown).message}. caucus doctor lists the records to save again`,
    );
  let count = 0;
  for (const kind of [POLICIES, ROLES, TOKENS]) {
    for await (const stored of recordsOf(store, kind, true)) {
      try {
        const draft = { id: "", document: {}, rules: rulesHere(store, kind, stored) };
        const { digest, rules } = recordOf(kind.type, draft);
        if (digest === stored.digest) continue;
        await access.writeAsMember({
          kind: "put-auth-record",
          record: { ...stored, digest, rules },
        });
        count++;
      } catch (thrown) {
        // Without a leader or free disk space, every further write would fail too, and delay the start.
        if (CaucusError.from(thrown).code !== "invalid_argument")
          return fail("Consul's ACLs", thrown);
        fail(stored.name, thrown);
      }
    }
  }
  if (count > 0)
    logger.warn(
      `the datacenter is now ${datacenter}, which has changed the rights of ${count} policies, roles and tokens of Consul`,
    );
}

/** A policy that goes on counting keeps its rules, even if its text would be refused now. */
function rulesHere(store: AclStore, kind: AclKind, record: AclRecord): readonly AclRule[] {
  const fields = new Fields("the record", documentOf(record));
  if (kind !== POLICIES) return holdingsIn(fields, store, false).rules;
  if (!isHere(fields.texts("Datacenters"), store)) return [];
  return record.digest === ""
    ? readPolicy(fields.text("Rules"), true).rules
    : ACL_RULES.decode(record.rules);
}

/** Few tokens name a datacenter, so `onlyScoped` saves parsing most of up to 100,000. */
async function* recordsOf(
  store: AclStore,
  { type }: AclKind,
  onlyScoped: boolean,
): AsyncGenerator<AclRecord> {
  for await (const page of store.pages(type)) {
    for (const record of page) {
      if (BUILT_IN_ACLS.includes(record)) continue;
      if (onlyScoped && !Buffer.from(record.document).includes('"Datacenter')) continue;
      yield await processScheduler.call("long", () => record);
    }
  }
}
