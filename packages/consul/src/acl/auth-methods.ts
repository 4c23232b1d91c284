/** Reads the bodies of auth methods and binding rules. */
import { type JwtKey, type LoginRules, parseJwtKeys } from "@caucus/security";
import { invalid, quote } from "@caucus/server/http";
import { durationMs } from "../calls/duration.ts";
import { compileFilter, type Shape } from "../filter/compile-filter.ts";
import { Fields } from "../writes/fields.ts";
import { type AclDocument, type AclKind, documentOf, idIn, idOf, variableIn } from "./acl-kind.ts";
import { rulesOfTemplate } from "./identities.ts";
import { ROLE_NAME } from "./tokens.ts";

/** What a selector looks at: the claims, by the names to which the method maps them. */
export const CLAIMS_SHAPE: Shape = { value: { "*": "" }, list: { "*": [""] } };
const VARIABLE = /\$\{([^}]*)\}/g;
const BIND_TYPES: readonly string[] = ["service", "node", "role", "policy", "templated-policy"];
const ALGORITHMS: readonly string[] =
  "RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA".split(" ");

/** Claims, each with the name under which binding rules know it. */
type Mappings = readonly (readonly [claim: string, name: string])[];

export interface JwtMethod extends LoginRules {
  /** Empty if the method has `keys`. */
  readonly url: string;
  readonly ca: string;
  readonly keys: readonly JwtKey[];
  readonly values: Mappings;
  readonly lists: Mappings;
}

export const METHODS: AclKind = {
  type: "method",
  idField: "Name",
  read(fields, scene, before) {
    const Name = fields.text("Name") || `${before === undefined ? "" : documentOf(before)["Name"]}`;
    if (!/^[\w-]{1,128}$/.test(Name))
      throw invalid(`Name must be 1 to 128 letters, digits, - and _, not ${quote(Name)}`);
    if (before === undefined && scene.byId("method", Name) !== undefined)
      throw invalid(`an auth method with the name ${quote(Name)} already exists`);
    if (before !== undefined && Name.toLowerCase() !== idOf(before.name))
      throw invalid("Name must be that of the path");
    const Type = fields.text("Type") || (before === undefined ? "" : "jwt");
    if (Type !== "jwt")
      throw invalid(`Type must be jwt, the only one that is supported, not ${quote(Type)}`);
    fields.refuse("NamespaceRules", "namespaces are not supported");
    const [Config, ttl, TokenLocality] = [
      fields.take("Config"),
      fields.take("MaxTokenTTL"),
      fields.text("TokenLocality"),
    ];
    const { values } = jwtMethodOf(Config);
    const TokenNameFormat = fields.text("TokenNameFormat").trim();
    const variables = nameVariables(Name, new Map(values.map(([, known]) => [known, ""])));
    for (const [, inner = ""] of scene.isImport ? [] : TokenNameFormat.matchAll(VARIABLE))
      if (!variables.has(inner.trim()))
        throw invalid(
          `a variable of TokenNameFormat must be auth_method_type, auth_method_name or value.NAME, with a NAME of ClaimMappings, not ${quote(inner)}`,
        );
    if (!["", "local", "global"].includes(TokenLocality))
      throw invalid(`TokenLocality must be local or global, not ${quote(TokenLocality)}`);
    const ttlMs = durationMs("MaxTokenTTL", ttl ?? 0);
    const document = {
      Name,
      Type,
      DisplayName: fields.text("DisplayName") || undefined,
      Description: fields.text("Description") || undefined,
      MaxTokenTTL: ttlMs === 0 ? undefined : typeof ttl === "string" ? ttl : `${ttlMs}ms`,
      TokenLocality: TokenLocality || undefined,
      TokenNameFormat: TokenNameFormat || undefined,
      Config,
    };
    return { id: Name, document };
  },
};

function nameVariables(method: string, values: ReadonlyMap<string, string>): Map<string, string> {
  return new Map([
    ["auth_method_type", "jwt"],
    ["auth_method_name", method],
    ...Array.from(values, ([known, value]) => [`value.${known}`, value] as const),
  ]);
}

/** The name of a token that a login makes; empty if the method has no format. As in Consul, a random number ends it. */
export function tokenNameOf(
  { Name, TokenNameFormat }: AclDocument,
  values: ReadonlyMap<string, string>,
): string {
  if (typeof TokenNameFormat !== "string") return "";
  const variables = nameVariables(`${Name}`, values);
  const name = TokenNameFormat.replace(
    VARIABLE,
    (whole, inner: string) => variables.get(inner.trim()) ?? whole,
  );
  return `${name}-${crypto.getRandomValues(new BigUint64Array(1))[0]}`;
}

/** @throws CaucusError `invalid_argument` */
export function jwtMethodOf(config: unknown): JwtMethod {
  const fields = new Fields("Config", config ?? {});
  fields.refuse(
    "OIDCDiscoveryURL OIDCDiscoveryCACert",
    "give the URL of the keys themselves as JWKSURL",
  );
  const [url, pems] = [fields.text("JWKSURL"), fields.texts("JWTValidationPubKeys")];
  if ((url === "") === (pems.length === 0))
    throw invalid("Config must have either JWKSURL or JWTValidationPubKeys");
  if (url !== "" && !(/^https?:\/\//.test(url) && URL.canParse(url)))
    throw invalid("JWKSURL must be a URL that begins with http:// or https://");
  const given = fields.texts("JWTSupportedAlgs");
  const unknown = given.find((name) => !ALGORITHMS.includes(name));
  if (unknown !== undefined)
    throw invalid(
      `JWTSupportedAlgs must be some of ${ALGORITHMS.join(", ")}, not ${quote(unknown)}`,
    );
  const method = {
    url,
    ca: fields.text("JWKSCACert"),
    keys: pems.flatMap(keysIn),
    algorithms: given.length === 0 ? ALGORITHMS : given,
    issuer: fields.text("BoundIssuer"),
    audiences: fields.texts("BoundAudiences"),
    lifetimeMs: leewayIn(fields, "ExpirationLeeway", 150_000),
    leadMs: leewayIn(fields, "NotBeforeLeeway", 150_000),
    clockSkewMs: leewayIn(fields, "ClockSkewLeeway", 60_000),
    values: fields.pairs("ClaimMappings"),
    lists: fields.pairs("ListClaimMappings"),
  };
  fields.finish();
  return method;
}

function keysIn(pem: string): readonly JwtKey[] {
  try {
    const keys = parseJwtKeys(pem);
    if (keys.length > 0) return keys;
    throw new Error("it is too weak, or of an unknown kind");
  } catch (thrown) {
    throw invalid(`a key in JWTValidationPubKeys can't be used: ${(thrown as Error).message}`);
  }
}

/** As in Consul, 0 stands for the default, and a negative one for none. */
function leewayIn(fields: Fields, name: string, defaultMs: number): number {
  const given = fields.take(name) ?? 0;
  return String(given).startsWith("-") ? 0 : durationMs(name, given) || defaultMs;
}

export const BINDING_RULES: AclKind = {
  type: "rule",
  idField: "ID",
  async read(fields, scene, before) {
    const id = idIn(fields, scene, before);
    const name = fields.text("AuthMethod") || idOf(before?.parent ?? "");
    const method = scene.byId("method", name);
    if (method === undefined)
      throw invalid(`AuthMethod must name an auth method, not ${quote(name)}`);
    if (before !== undefined && before.parent !== method.name)
      throw invalid("the AuthMethod of a binding rule can't be changed");
    const { Config, Name: AuthMethod } = documentOf(method);
    const [Selector, BindType, BindName] = ["Selector", "BindType", "BindName"].map((field) =>
      fields.text(field),
    );
    const variable = variableIn(fields, "BindVars");
    const rule = {
      BindType,
      BindName,
      BindVars: variable ? { Name: variable } : undefined,
    } as BindingRule;
    if (!BIND_TYPES.includes(rule.BindType))
      throw invalid(`BindType must be one of ${BIND_TYPES.join(", ")}, not ${quote(BindType)}`);
    boundBy(rule, new Map(jwtMethodOf(Config).values.map(([, each]) => [each, "name"])));
    if (Selector !== "" && Selector?.trim() === "")
      throw invalid("Selector must be an expression, or empty for every JWT, not blank");
    await compileFilter(Selector ?? "", CLAIMS_SHAPE);
    const document = { Description: fields.text("Description"), AuthMethod, Selector, ...rule };
    return { id, parent: method.name, document };
  },
};

export interface BindingRule {
  readonly BindType: string;
  readonly BindName: string;
  readonly BindVars?: { readonly Name: string } | undefined;
}

/**
 * The name that a rule gives, with the values of claims in lower case.
 * @throws CaucusError `invalid_argument` if it is none that its type allows
 */
export function boundBy(
  { BindName, BindType, BindVars }: BindingRule,
  values: ReadonlyMap<string, string>,
): string {
  const isTemplated = BindType === "templated-policy";
  const name = (isTemplated ? (BindVars?.Name ?? "") : BindName).replace(
    VARIABLE,
    (_, inner: string) => {
      const value = values.get(/^\s*value\.(\S+)\s*$/.exec(inner)?.[1] ?? "");
      if (value !== undefined) return value.toLowerCase();
      throw invalid(
        `a variable must be value.NAME, with a NAME of ClaimMappings, not ${quote(inner)}`,
      );
    },
  );
  if (BindType !== "role" && BindType !== "policy")
    rulesOfTemplate(isTemplated ? BindName : `builtin/${BindType}`, name);
  else if (!ROLE_NAME.test(name))
    throw invalid(`BindName must give the name of a ${BindType}, not ${quote(name)}`);
  return name;
}
