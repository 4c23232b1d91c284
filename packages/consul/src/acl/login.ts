/** `/v1/acl/login` and `logout`: a JWT is exchanged for a token with the rights that binding rules give it. */
import { CaucusError } from "@caucus/base";
import { type AclRecord, ANONYMOUS_TOKEN } from "@caucus/kv";
import type { Caller } from "@caucus/node";
import { type Claims, verifyLogin } from "@caucus/security";
import { bearerOf, invalid, PLAIN, quote } from "@caucus/server/http";
import { KnownRefusal } from "../calls/refusals.ts";
import type { ConsulCall, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import { compileFilter } from "../filter/compile-filter.ts";
import { Fields } from "../writes/fields.ts";
import { documentOf, finishBody, idOf } from "./acl-kind.ts";
import { type AclStore, storeOf } from "./acl-store.ts";
import {
  type BindingRule,
  boundBy,
  CLAIMS_SHAPE,
  type JwtMethod,
  jwtMethodOf,
  tokenNameOf,
} from "./auth-methods.ts";
import type { KeySets } from "./key-sets.ts";
import { HIDDEN, TOKENS } from "./tokens.ts";

const BODY_BYTES_MAX: number = 64 * 1_024;

/** The field of a token to which a rule adds, and what it adds. */
type Binding = readonly [field: string, added: object | undefined];

export function registerLogin(
  routes: ConsulRoutes,
  context: ConsulContext,
  keySets: KeySets,
): void {
  const route = { ...PLAIN, bodyLimit: Math.min(BODY_BYTES_MAX, context.config.bodyLimitBytes) };
  routes.add("POST acl/login", { ...route, ignoresToken: true }, (call) =>
    login(call, context, keySets),
  );
  routes.add("POST acl/logout", route, async (call) => {
    const store = storeOf(call, context, true);
    const token = tokenOf(store, call.request.context.caller);
    if (token === undefined || documentOf(token)["AuthMethod"] === undefined)
      throw new KnownRefusal(403, "Permission denied: token wasn't created via login");
    await store.delete(token);
    audit(call, context, { id: idOf(token.name) });
    return true;
  });
}

/** Undefined for a credential of Caucus. */
export function tokenOf(store: AclStore, { principal }: Caller): AclRecord | undefined {
  return principal?.kind === "acl" ? store.byAlias("token", principal.hash) : undefined;
}

/** Nomad asks this to see whether its token works, so a credential of Caucus gets a token's form too. */
export function ownToken(store: AclStore, { request }: ConsulCall): object {
  const { caller } = request.context;
  const SecretID = sentSecretOf(request);
  const token = tokenOf(store, caller);
  if (token !== undefined && token.name !== ANONYMOUS_TOKEN)
    return store.show(TOKENS, token, SecretID);
  if (caller.permissions === undefined || caller.principal?.kind === "acl")
    throw new KnownRefusal(403, "ACL not found");
  const { roles, token: ours, user } = caller.permissions;
  const Description = `${user} of Caucus, with the roles ${roles.join(", ")}`;
  return { AccessorID: ours?.name ?? user, SecretID, Description, Local: false };
}

/** H189: behind an agent, the bearer may be the agent's default token, which its clients must not learn. */
function sentSecretOf(request: ConsulCall["request"]): string {
  const { via, "x-consul-token": sent } = request.headers;
  const bearer = bearerOf(request);
  return bearer && (via === undefined || sent === bearer) ? bearer : HIDDEN;
}

async function login(call: ConsulCall, context: ConsulContext, keySets: KeySets): Promise<object> {
  const store = storeOf(call, context, true);
  const fields = new Fields("the body", call.request.body);
  const [name, jwt, meta] = [
    fields.text("AuthMethod"),
    fields.text("BearerToken").trim(),
    fields.pairs("Meta"),
  ];
  finishBody(fields);
  const refuse = (why: string): Error => {
    const error = new CaucusError("permission_denied", why, { outcome: "not_applied" });
    return call.request.context.call
      ? context.server.refusals.note(call.request.context.call, error)
      : error;
  };
  const token = await store.put(TOKENS, async () => {
    const record = store.byId("method", name);
    if (record === undefined)
      throw new KnownRefusal(403, `ACL not found: auth method ${quote(name)} not found`);
    const { Config, MaxTokenTTL, Name, TokenLocality } = documentOf(record);
    const method = jwtMethodOf(Config);
    let claims = await verifyLogin(jwt, await keySets.of(method), method, store.nowMs);
    if (claims === "jwt_unknown_key" || claims === "jwt_signature")
      claims = await verifyLogin(jwt, await keySets.of(method, true), method, store.nowMs);
    if (typeof claims === "string")
      throw refuse(`the auth method ${Name} does not accept the JWT (${claims})`);
    const body: Record<string, unknown[]> = {};
    for (const [field, added] of await bindingsOf(store, record, method, claims))
      if (added !== undefined) body[field] = [...(body[field] ?? []), added];
    if (Object.keys(body).length === 0)
      throw refuse(`no binding rule of ${Name} gives the JWT a right`);
    const Description = `token created via login${meta.length === 0 ? "" : `: ${JSON.stringify(Object.fromEntries(meta))}`}`;
    const given = {
      ...body,
      Name: tokenNameOf(documentOf(record), variablesOf(method, claims)),
      Description,
      Local: TokenLocality !== "global",
      ExpirationTTL: MaxTokenTTL,
    };
    const draft = await TOKENS.read(new Fields("the token", given), store, undefined);
    return {
      draft: { ...draft, parent: record.name, document: { ...draft.document, AuthMethod: Name } },
    };
  });
  audit(call, context, { id: Object(token).AccessorID, auth_method: name });
  return token;
}

/** A claim that the JWT lacks is empty. */
function variablesOf({ values }: JwtMethod, claims: Claims): ReadonlyMap<string, string> {
  const variables = new Map(values.map(([, known]) => [known, ""]));
  for (const [claim, known] of values) {
    const found = claimAt(claims, claim);
    if (found !== undefined) variables.set(known, textOf(known, found));
  }
  return variables;
}

async function bindingsOf(
  store: AclStore,
  { name }: AclRecord,
  method: JwtMethod,
  claims: Claims,
): Promise<Binding[]> {
  const present = (mappings: JwtMethod["values"]): (readonly [string, unknown])[] =>
    mappings
      .map(([claim, known]) => [known, claimAt(claims, claim)] as const)
      .filter(([, found]) => found !== undefined);
  const value = present(method.values).map(
    ([known, found]) => [known, textOf(known, found)] as const,
  );
  const list = present(method.lists).map(([known, found]) => [
    known,
    // An issuer sends an empty text for a user without groups.
    [found]
      .flat()
      .map((each) => textOf(known, each))
      .filter((each) => each !== ""),
  ]);
  const selected = { value: Object.fromEntries(value), list: Object.fromEntries(list) };
  const variables = variablesOf(method, claims);
  const bindings: Binding[] = [];
  for await (const page of store.pages("rule")) {
    for (const record of page.filter(({ parent }) => parent === name)) {
      const { Selector, ...rule } = documentOf(record) as unknown as BindingRule & {
        Selector: string;
      };
      if ((await compileFilter(Selector, CLAIMS_SHAPE))(selected))
        bindings.push(bindingOf(store, rule, boundBy(rule, variables)));
    }
  }
  return bindings;
}

/** As in Consul, a role or policy that does not exist gives nothing. */
function bindingOf(store: AclStore, { BindName, BindType }: BindingRule, Name: string): Binding {
  if (BindType === "service") return ["ServiceIdentities", { ServiceName: Name }];
  if (BindType === "node")
    return ["NodeIdentities", { NodeName: Name, Datacenter: store.datacenter }];
  if (BindType === "role") return ["Roles", store.byAlias("role", Name) && { Name }];
  if (BindType === "policy") return ["Policies", store.byAlias("policy", Name) && { Name }];
  return ["TemplatedPolicies", { TemplateName: BindName, TemplateVariables: { Name } }];
}

/** A claim is named, or given by a JSON pointer. */
function claimAt(claims: Claims, claim: string): unknown {
  const path = claim.startsWith("/")
    ? claim
        .slice(1)
        .split("/")
        .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"))
    : [claim];
  const own = (of: unknown, name: string): unknown =>
    typeof of === "object"
      ? Object.entries(of ?? {}).find(([key]) => key === name)?.[1]
      : undefined;
  return path.reduce(own, claims) ?? undefined;
}

function textOf(name: string, claim: unknown): string {
  // Consul drops the fraction, and selectors are written for that.
  if (typeof claim === "number") return String(Math.trunc(claim));
  if (typeof claim !== "object") return String(claim);
  throw invalid(`the claim for ${quote(name)} must be a text, a number or a boolean`);
}

/** The line of the request itself can't know the id of a new record. */
export function audit({ request }: ConsulCall, { server }: ConsulContext, details: object): void {
  if (request.context.call !== undefined)
    server.auditor?.record("admin", request.context.call, "allowed", details);
}
