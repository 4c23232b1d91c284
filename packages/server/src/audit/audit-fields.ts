/** What an audit line says about a request. H140: never a value, a header or the URL. */
import { withoutSecrets } from "@caucus/base";
import { type RequiredPermission, simplify, standingOf } from "@caucus/node";
import type { AuditEvent } from "@caucus/security";
import type { Call } from "../limits/call.ts";

const RESOURCES_MAX = 128;
const KEY_CHARACTERS_MAX = 256;
const DETAILS_LENGTH_MAX = 100_000;

export function eventOf(
  { arrival, caller, peer }: Call,
  outcome: AuditEvent["outcome"],
): AuditEvent {
  // Refusals without a principal have a limit of their own, so that strangers hide none of a user.
  const known =
    caller && (outcome !== "denied" || standingOf(caller) === "user")
      ? caller.permissions
      : undefined;
  const { action, ...ids } = arrival.describe();
  const principal = known && { user: known.user, token_id: known.token?.name };
  return { action, outcome, principal, ...peer, ...ids };
}

export function resourcesOf(
  demands: readonly RequiredPermission[],
  max: number = RESOURCES_MAX,
): object {
  if (demands.length === 0) return {};
  const omitted = demands.length > max ? demands.length - max : undefined;
  return { resources: demands.slice(0, max).map(resourceOf), resources_omitted: omitted };
}

function resourceOf(demand: RequiredPermission): object {
  switch (demand.kind) {
    case "keys": {
      // `keys` may be a whole command, with its value.
      const [{ verb }, keys] = [demand, simplify(demand.keys)];
      if ("key" in keys) return { verb, key: keyText(keys.key) };
      if ("prefix" in keys) return { verb, prefix: keyText(keys.prefix) };
      return { verb, from: keyText(keys.from), to: keys.to && keyText(keys.to) };
    }
    case "any":
      return {
        acl: demand.acl?.map(
          ({ access, name, node, resource }) =>
            `${resource}:${access} ${keyText(node ?? name ?? "")}`,
        ),
      };
    case "right":
      return { right: demand.right };
    case "lease":
      return { lease: String(demand.lease) };
    case "session":
      return { session: demand.session };
    case "consul-session":
    case "consul-session-end":
      return { consul_session: keyText(demand.id) };
    case "node":
      return { node: keyText(demand.node) };
    case "another":
      return { new: demand.of };
    default:
      return { needs: demand.kind };
  }
}

export function keyText(key: Uint8Array | string): string {
  const text = withoutSecrets(Buffer.from(key).toString());
  return text.length > KEY_CHARACTERS_MAX ? `${text.slice(0, KEY_CHARACTERS_MAX)}…` : text;
}

/** Hides every text whose field is called `password`, `SecretID`, `BearerToken` or the like. */
export function withoutPasswords(details: object): object {
  const hide = (field: string, value: unknown): unknown =>
    typeof value === "string" && /password|secret|bearer/i.test(field) ? "…" : value;
  const json = JSON.stringify(details, hide);
  // A policy or a role can be longer than a line may be.
  return json.length > DETAILS_LENGTH_MAX
    ? { input_cut: json.slice(0, DETAILS_LENGTH_MAX) }
    : JSON.parse(json);
}
