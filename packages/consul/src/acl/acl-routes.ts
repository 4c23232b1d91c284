/** `/v1/acl/…`: creates, reads, changes, deletes and lists the records. An agent passes these requests on. */
import { once } from "node:events";
import {
  ACL_LIMITS,
  type AclRecord,
  ANONYMOUS_TOKEN,
  BOOTSTRAPPED,
  MANAGEMENT_POLICY,
} from "@caucus/kv";
import type { RequiredPermission } from "@caucus/node";
import { invalid, PLAIN } from "@caucus/server/http";
import { OF_BLOCKING } from "../calls/query.ts";
import { sendPages, tellIndex } from "../calls/reading.ts";
import { KnownRefusal } from "../calls/refusals.ts";
import type { ConsulCall, ConsulContext, ConsulRoute, ConsulRoutes } from "../calls/routes.ts";
import { Fields } from "../writes/fields.ts";
import {
  type AclKind,
  type Draft,
  documentOf,
  draftIn,
  finishBody,
  idOf,
  UUID,
} from "./acl-kind.ts";
import { type AclStore, storeOf } from "./acl-store.ts";
import { BINDING_RULES, jwtMethodOf, METHODS } from "./auth-methods.ts";
import { KeySets } from "./key-sets.ts";
import { audit, ownToken, registerLogin, tokenOf } from "./login.ts";
import { mistakesIn } from "./stored-acls.ts";
import { POLICIES, ROLES, TOKENS } from "./tokens.ts";

/** Each kind with its path, that of its list, and the field that the list leaves out. */
const PATHS = [
  [TOKENS, "token", "tokens", ""],
  [POLICIES, "policy", "policies", "Rules"],
  [ROLES, "role", "roles", ""],
  [METHODS, "auth-method", "auth-methods", "Config"],
  [BINDING_RULES, "binding-rule", "binding-rules", ""],
] as const;

const TO_READ: RequiredPermission = {
  kind: "right",
  right: "auth:manage",
  acl: [{ resource: "acl", access: "read" }],
};
const FILTERS: Readonly<Record<string, (record: AclRecord, wanted: string) => boolean>> = {
  policy: ({ links }, id) => links.includes(`policy/${id.toLowerCase()}`),
  role: ({ links }, id) => links.includes(`role/${id.toLowerCase()}`),
  authmethod: (record, name) =>
    `${documentOf(record)["AuthMethod"] ?? ""}`.toLowerCase() === name.toLowerCase(),
  servicename: (record, name) =>
    [documentOf(record)["ServiceIdentities"] ?? []]
      .flat()
      .some((each) => Object(each).ServiceName === name),
};
/** The body of a clone has the form of a token, but only its description counts. */
const NOT_CLONED =
  "Name AccessorID SecretID Policies Roles ServiceIdentities NodeIdentities TemplatedPolicies Local AuthMethod ExpirationTTL ExpirationTime CreateTime Rules Legacy";
const OF_READERS: ConsulRoute = { ...PLAIN, handlerRequires: "auth:manage" };
const READ: ConsulRoute = {
  ...OF_READERS,
  kind: "wait",
  takes: [...OF_BLOCKING, ...Object.keys(FILTERS)],
  refuses: { expanded: "expanded is not supported; read the token's policies and roles" },
};

export function registerAcls(routes: ConsulRoutes, context: ConsulContext): void {
  const bodyLimit = Math.min(ACL_LIMITS.bytes, context.config.bodyLimitBytes);
  const change = { access: "auth:manage", kind: "plain" } as const;
  const keySets = new KeySets();
  registerLogin(routes, context, keySets);
  for (const [kind, path, listPath, omitted] of PATHS) {
    const put = async (call: ConsulCall): Promise<object> => {
      const shown = await putAsAsked(call, context, kind, keySets);
      if (kind === TOKENS) audit(call, context, { id: Object(shown).AccessorID });
      return shown;
    };
    routes.add(`PUT acl/${path}`, { ...change, bodyLimit }, put);
    routes.add(`PUT acl/${path}/*`, { ...change, bodyLimit }, put);
    routes.add(`GET acl/${path}/*`, READ, (call) => read(call, context, kind));
    routes.add(`GET acl/${listPath}`, READ, (call) => list(call, context, kind, omitted));
    routes.add(`DELETE acl/${path}/*`, change, (call) => remove(call, context, kind, path));
  }
  routes.add("GET acl/mistakes", OF_READERS, async (call) =>
    mistakesIn(await ready(call, context, [TO_READ])),
  );
  routes.add("PUT acl/bootstrap", { ...change, bodyLimit }, (call) => bootstrap(call, context));
}

function putAsAsked(
  call: ConsulCall,
  context: ConsulContext,
  kind: AclKind,
  keySets: KeySets,
): Promise<object> {
  const store = storeOf(call, context);
  const [id = "", verb] = call.rest.split("/");
  return store.put(kind, async () => {
    const before = id === "" ? undefined : existing(kind, store.byId(kind.type, id));
    if (verb !== undefined) {
      if (kind !== TOKENS || verb !== "clone" || before === undefined)
        throw invalid("the path must end with an id");
      return {
        draft: await cloneOf(store, before, new Fields("the body", call.request.body ?? {})),
      };
    }
    const draft = await draftIn(kind, new Fields("the body", call.request.body), store, before);
    const { Config, Name, Warnings = [] } = draft.document;
    if (kind === METHODS) await keySets.of(jwtMethodOf(Config), true);
    for (const warning of Warnings as string[])
      context.config.logger.warn(`in the policy ${Name}, ${warning}`);
    return { draft, before };
  });
}

function cloneOf(store: AclStore, token: AclRecord, fields: Fields): Draft | Promise<Draft> {
  const description = fields.text("Description");
  fields.passOver(NOT_CLONED);
  finishBody(fields);
  const { AccessorID: _, SecretID: __, ...shown } = store.show(TOKENS, token);
  const body = { ...shown, Name: "", Description: description || shown["Description"] };
  return TOKENS.read(new Fields("the token", body), store, undefined);
}

/** No message quotes the path, where a client may have put a secret in place of the id. */
async function remove(
  call: ConsulCall,
  context: ConsulContext,
  kind: AclKind,
  path: string,
): Promise<boolean> {
  const store = storeOf(call, context);
  await store.catchUp();
  const found = store.byId(kind.type, call.rest);
  if (found === undefined && kind !== METHODS && !UUID.test(call.rest))
    throw invalid(`the path must end with the whole ${kind.idField}, which is a UUID`);
  // A client that deletes again, such as Nomad, looks for these words.
  if (found === undefined)
    throw new KnownRefusal(404, `Cannot find ${path.replace("-", " ")} to delete`);
  if (found.name === ANONYMOUS_TOKEN)
    throw invalid("the anonymous token can't be deleted; take its policies away");
  if (found.name === tokenOf(store, call.request.caller)?.name)
    throw invalid("the token of the request can't delete itself; use another one");
  await store.delete(found);
  return true;
}

/** As in Consul, it succeeds once. It takes an admin's credential, so the first caller is not just anybody. */
async function bootstrap(call: ConsulCall, context: ConsulContext): Promise<object> {
  const store = storeOf(call, context);
  const fields = new Fields("the body", call.request.body ?? {});
  const body = {
    SecretID: fields.text("BootstrapSecret"),
    Description: "Bootstrap Token (Global Management)",
    Policies: [{ ID: idOf(MANAGEMENT_POLICY) }],
  };
  fields.finish();
  const token = await store.put(TOKENS, async () => {
    const done = store.byId("bootstrap", idOf(BOOTSTRAPPED));
    if (done === undefined)
      return { draft: await TOKENS.read(new Fields("the token", body), store, undefined) };
    const advice = "an admin can create another token with the policy global-management";
    throw new KnownRefusal(
      403,
      `Permission denied: ACL bootstrap no longer allowed (reset index: ${done.createIndex}); ${advice}`,
    );
  });
  const draft = { id: idOf(BOOTSTRAPPED), document: {} };
  // The token must reach the client in any case, and a second one would do no harm.
  await store
    .put({ ...TOKENS, type: "bootstrap" }, async () => ({
      draft,
      before: store.byId("bootstrap", draft.id),
    }))
    .catch(() => {});
  return { ID: Object(token).SecretID, ...token };
}

async function read(call: ConsulCall, context: ConsulContext, kind: AclKind): Promise<object> {
  const { rest } = call;
  const isOwn = kind === TOKENS && rest === "self";
  const store = await ready(call, context, isOwn ? [] : [TO_READ]);
  if (isOwn) return ownToken(store, call);
  const isByName = rest.startsWith("name/") && (kind === POLICIES || kind === ROLES);
  // Go's client escapes a name twice. Of the characters of a name, that changes only the slash.
  const name = idOf(rest).replace(/%2F/i, "/");
  const found = isByName ? store.byAlias(kind.type, name) : store.byId(kind.type, rest);
  return store.show(kind, existing(kind, found, isByName));
}

async function list(
  call: ConsulCall,
  context: ConsulContext,
  kind: AclKind,
  omitted: string,
): Promise<unknown> {
  const { query } = call;
  const store = await ready(call, context, [TO_READ]);
  const filters = Object.entries(FILTERS).filter(([name]) => query.text(name) !== "");
  return sendPages(call, context, [TO_READ], async function* () {
    for await (const page of store.pages(kind.type)) {
      yield page
        .filter((record) => filters.every(([name, holds]) => holds(record, query.text(name))))
        .map((record) => ({ ...store.show(kind, record), [omitted]: undefined }));
    }
  });
}

/** Judges the client, waits as its query asks, and tells the index, which all records share. */
async function ready(
  call: ConsulCall,
  context: ConsulContext,
  demands: readonly RequiredPermission[],
): Promise<AclStore> {
  const { query, reply, request, waits } = call;
  const store = storeOf(call, context);
  const { index, waitMs } = query.blocking();
  const judge = async (): Promise<void> => {
    if (!query.has("stale")) await store.catchUp();
    await request.caller.require(demands);
  };
  await judge();
  if (index === store.index) {
    const rules = { waitMs, consistency: "local", sight: async () => String(store.index) } as const;
    await waits.run(
      reply,
      rules,
      async (signal) => void (signal.aborted || (await once(signal, "abort"))),
    );
    await judge();
  }
  tellIndex(call, context, store.index);
  return store;
}

/** Clients look for these words. The status is that of Consul 1.7, which later clients take too. */
function existing({ type }: AclKind, record: AclRecord | undefined, isByName = false): AclRecord {
  if (record !== undefined) return record;
  throw new KnownRefusal(
    (type === "token" || type === "policy") && !isByName ? 403 : 404,
    "ACL not found",
  );
}
