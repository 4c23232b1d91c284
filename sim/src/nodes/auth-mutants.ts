/** Bugs planted in how nodes and replicas decide about access. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

export const AUTH_MUTANTS: readonly Mutant[] = [
  mutant(
    "rights checked only at the edge",
    kv("core/apply", "if (denial !== undefined)", "if (denial !== undefined && !principal)"),
  ),
  mutant(
    "rights: roles taken from the envelope",
    // A JWT is the one principal that names roles, so the edge passes those of a token off as one.
    node(
      "requests/write-path",
      "authorizer ? authorizer.principal",
      'authorizer ? { kind: "jwt", name: "a", roles: authorizer.permissions.roles, expiresAtMs: 0 }',
    ),
  ),
  mutant(
    "rights: principal believed without a member's certificate",
    node("assembly/node-call-handler", 'caller === "proved" ? write', "true ? write"),
  ),
  mutant(
    "rights: entry without a principal accepted after the switch",
    kv("core/auth/authorize", "view.auth.isRequired ||", ""),
  ),
  mutant(
    "rights refused from stale state",
    node("auth/checked-caller", "await this.#access.catchUp(maxStaleMs).catch(cannotCheck);", ";"),
  ),
  mutant(
    "rights not checked again after a read",
    node("requests/read-path", "authorizer?.check(required);", ""),
  ),
  mutant(
    "rights of a watch checked only now and then",
    node("requests/store", "(hold.stands() ?", "(true ?"),
  ),
  mutant(
    "rights: foreign key deleted by a revocation",
    kv("core/auth/owners", "!(yield* mayRevoke(state, revoker, inner.lease))", "false"),
  ),
  mutant(
    "rights: foreign key named by a lease",
    node("requests/store", "mayKnowLeasedKey(permissions, key)", "true"),
  ),
  mutant(
    "rights remembered after they have changed",
    kv("core/auth/permissions", "known?.version !== auth.version", "known === undefined"),
  ),
  mutant(
    "ACLs: token outlives its expiry",
    kv("core/auth/permissions", "token?.expiresAtMs ?? expiresAtMs", "token?.expiresAtMs ?? 0"),
  ),
  mutant(
    "ACLs: token outlives its auth method",
    kv("core/auth/permissions", "|| isOrphan(view.state, token)", ""),
  ),
  mutant(
    "ACLs: token adopted by a new auth method",
    kv(
      "core/acl/acl-records",
      "(readAcl(state, parent)?.createIndex ?? createIndex) >= createIndex",
      "!readAcl(state, parent)",
    ),
  ),
  mutant("ACLs: secret outlives its token", kv("core/acl/acl-changes", "if (alias)", "if (false)")),
  mutant(
    "ACLs: policy remembered after its change",
    kv("core/auth/permissions", "linked: new Map()", "linked: known?.linked ?? new Map()"),
  ),
  mutant(
    "ACLs: policies of a role ignored",
    kv("core/acl/acl-records", ", ...direct.flatMap(linked)", ""),
  ),
  mutant(
    "ACLs: outdated put accepted",
    kv("core/acl/acl-changes", "(readAcl(state, name)?.modifyIndex ?? 0) !== modifyIndex", "false"),
  ),
  mutant(
    "ACLs: rules checked only at the edge",
    kv(
      "core/apply",
      "if (denial !== undefined)",
      "if (denial !== undefined && principal?.kind !== 'acl')",
    ),
  ),
];
