import assert from "node:assert/strict";
import { encodeUtf8 } from "@caucus/base";
import {
  type AuthRecord,
  applyEnvelope,
  type Command,
  type CommandEnvelope,
  type CommandResult,
  decodeResult,
  encodeEnvelope,
  encodeResult,
  type KeyGrant,
  limitsBy,
  PendingState,
  type Principal,
  prefixEnd,
  type RoleRecord,
  type TokenRecord,
} from "../src/index.ts";
import { MapStateStore } from "./map-state-store.ts";

export const ROOT: Principal = { kind: "root" };

export function grant(prefix: string, ...verbs: KeyGrant["verbs"]): KeyGrant {
  return { verbs, from: encodeUtf8(prefix), to: prefixEnd(encodeUtf8(prefix)) };
}

export function put(key: string, value = "v"): Extract<Command, { kind: "put" }> {
  return { kind: "put", key: encodeUtf8(key), value: encodeUtf8(value) };
}

/** A state with rights. All entries are one batch, in which remembered permissions could go stale. */
export class SecuredState {
  readonly state: PendingState = new PendingState(new MapStateStore());
  #tokens = 0;

  constructor(level = 5) {
    this.apply(undefined, { kind: "report-state-level", level, members: ["a"] });
    this.apply(undefined, { kind: "raise-state-level", level, members: ["a"] });
  }

  apply(
    principal: Principal | undefined,
    command: Command,
    more: Partial<CommandEnvelope> = {},
  ): CommandResult {
    const outcome = applyEnvelope(
      this.state,
      encodeEnvelope({ command, principal, session: undefined, ...more }),
    );
    assert.ok(outcome.kind === "applied");
    return decodeResult(encodeResult(outcome.result));
  }

  /** `ok`, or the reason and the message of the refusal. */
  outcome(
    principal: Principal | undefined,
    command: Command,
    more?: Partial<CommandEnvelope>,
  ): string {
    const result = this.apply(principal, command, more);
    return result.kind === "refused" ? `${result.reason}: ${result.message}` : "ok";
  }

  store(record: AuthRecord): void {
    assert.equal(this.outcome(ROOT, { kind: "put-auth-record", record }), "ok");
  }

  role(name: string, grants: readonly KeyGrant[], more: Partial<RoleRecord> = {}): void {
    this.store({ kind: "role", name, grants, rights: [], limits: limitsBy(() => 0), ...more });
  }

  token(
    label: string,
    roles: readonly string[],
    more: Partial<TokenRecord> = {},
  ): Principal & { id: string } {
    const id = String(++this.#tokens).padStart(16, "0");
    const dates = { createdAtMs: 1, expiresAtMs: 0, usedAtMs: 0 };
    this.store({
      kind: "token",
      name: id,
      label,
      roles,
      hash: "0".repeat(64),
      isInvitation: false,
      ...dates,
      ...more,
    });
    return { kind: "token", id };
  }

  /** A token with a role of its own. */
  user(name: string, ...grants: KeyGrant[]): Principal & { id: string } {
    this.role(name, grants);
    return this.token(name, [name]);
  }

  revoke({ id }: { readonly id: string }): void {
    this.apply(ROOT, { kind: "delete-auth-record", table: "token", name: id });
  }
}
