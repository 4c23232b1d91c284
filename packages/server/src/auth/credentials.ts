/** Reads the credential of a request: from a header if it has one, otherwise from its connection. */
import type { Socket } from "node:net";
import { permissionsOf, STATE_LEVEL } from "@caucus/kv";
import {
  type AccessControl,
  aclPrincipalOf,
  type Credential,
  isPlainName,
  isUserName,
  ROLES_MAX,
  USER_PREFIXES,
} from "@caucus/node";
import {
  identityOf,
  type JwtRefusal,
  type JwtVerifier,
  type NodeSecurity,
  parseToken,
  readSignInToken,
  type VerifiedJwt,
} from "@caucus/security";
import type { Arrival } from "../limits/call.ts";

/** Why a credential is of no use, whatever the state says. */
export interface BadCredential {
  readonly failure: "malformed" | "in_url" | "certificate" | JwtRefusal;
  /** Only where it helps the client without helping somebody who guesses. */
  readonly hint?: string;
}

const MALFORMED: BadCredential = { failure: "malformed" };
const NO_CLIENT: BadCredential = {
  failure: "certificate",
  hint: "the certificate does not name a client",
};
const IN_URL: BadCredential = {
  failure: "in_url",
  hint: "a token in a URL is not accepted, because URLs end up in logs; revoke it, and send a new one as Authorization: Bearer TOKEN",
};

/** The name of all certificates that have none, and a role from their port. */
const UNNAMED = "unnamed";
/**
 * Clients without a credential get their port's role as a certificate of this name, which no CA may give,
 * and without an end. So every member of state level 11 can apply their commands.
 */
const OF_ANONYMOUS = "caucus://anonymous";
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** It spares most JWTs the look-up. */
const SECRET_LENGTH_MAX = 256;

type StateView = Pick<AccessControl, "hasEtcdUsers" | "level" | "read" | "view">;
type Signers = Partial<Pick<NodeSecurity, "ring">>;

/** The last token of each connection, to save hashing it. Its validity is judged for every request. */
const lastTokens = new WeakMap<Socket, { readonly text: string; readonly shown: Credential }>();

/** Returns a promise only for a JWT that is new to this node. */
export function credentialOf(
  arrival: Pick<Arrival, "anonymousRole" | "bearer" | "certificateRole" | "socket" | "url">,
  jwts: JwtVerifier | undefined,
  signers?: Signers,
  state?: StateView,
): Credential | BadCredential | Promise<Credential | BadCredential> {
  const { bearer: text, socket, url = "" } = arrival;
  if (text === undefined)
    return /[?&](access_)?token=(caucus_|eyJ)/.test(url) ? IN_URL : ofConnection(arrival, state);
  const token = ofToken(text, socket, signers, state);
  if (token !== undefined) return token;
  if (jwts === undefined || !text.includes(".")) return MALFORMED;
  const known = jwts.cached(text);
  if (known !== undefined) return ofJwt(known, jwts);
  return jwts
    .verify(text)
    .then((verdict) =>
      verdict.kind === "verified" ? ofJwt(verdict.jwt, jwts) : { failure: verdict.reason },
    );
}

function ofToken(
  text: string,
  socket: Socket,
  signers: Signers = {},
  state?: StateView,
): Credential | undefined {
  const last = lastTokens.get(socket);
  if (last !== undefined && isSameSecret(last.text, text)) return last.shown;
  const token = parseToken(text);
  const shown: Credential | undefined =
    token === undefined
      ? (ofSignIn(text, signers) ?? ofConsul(text, state))
      : { principal: { kind: "token", id: token.id }, tokenHash: token.hash };
  if (shown !== undefined) lastTokens.set(socket, { text, shown });
  return shown;
}

/** Consul's secrets are UUIDs, except for those that its settings have named, which an import copies. */
function ofConsul(text: string, state: StateView | undefined): Credential | undefined {
  if (state === undefined || state.level < STATE_LEVEL.acls || text.length > SECRET_LENGTH_MAX)
    return undefined;
  const principal = aclPrincipalOf(text);
  const isSecret =
    UUID.test(text) || state.read("acl-alias", `token/${principal.hash}`) !== undefined;
  return isSecret ? { principal } : undefined;
}

function ofSignIn(text: string, signers: Signers): Credential | undefined {
  const signIn = signers.ring && readSignInToken(signers.ring, text);
  if (signIn === undefined) return undefined;
  return {
    principal: { kind: "password", name: signIn.name, passwordId: signIn.passwordId },
    acceptedUntilMs: signIn.expiresAtMs,
    isWithdrawn: () => signers.ring?.some(({ keyId }) => keyId === signIn.keyId) !== true,
  };
}

/** Takes equally long wherever the texts differ, because users behind a proxy share connections. */
function isSameSecret(known: string, shown: string): boolean {
  if (known.length !== shown.length) return false;
  let difference = 0;
  for (let at = 0; at < known.length; at++)
    difference |= known.charCodeAt(at) ^ shown.charCodeAt(at);
  return difference === 0;
}

function ofJwt(jwt: VerifiedJwt, jwts: JwtVerifier): Credential | BadCredential {
  const { expiresAtMs, subject: name } = jwt;
  if (!isUserName(USER_PREFIXES.jwt + name)) return { failure: "jwt_claims" };
  const roles = jwt.roles.filter(isPlainName).slice(0, ROLES_MAX);
  return {
    principal: { kind: "jwt", name, roles, expiresAtMs },
    // When it expires is decided by the cluster's date.
    isWithdrawn: () => jwts.whyEnded(jwt) === "jwt_unknown_key",
  };
}

function ofConnection(
  {
    anonymousRole,
    certificateRole,
    socket,
  }: Pick<Arrival, "anonymousRole" | "certificateRole" | "socket">,
  state: StateView | undefined,
): Credential | BadCredential {
  const identity = identityOf(socket);
  if (identity.kind === "root") return { principal: { kind: "root" } };
  const hasPortRoles = (state?.level ?? 0) >= STATE_LEVEL.etcdUsers;
  if (identity.kind === "none") {
    if (identity.refusal) return { failure: "certificate", hint: identity.refusal.message };
    if (anonymousRole === undefined || !hasPortRoles) return { principal: undefined };
    return {
      principal: { kind: "certificate", name: OF_ANONYMOUS, expiresAtMs: 0, role: anonymousRole },
    };
  }
  if (identity.kind !== "client") return NO_CLIENT;
  const { commonName, expiresAtMs, issuer } = identity;
  const role = issuer === "clientCa" && hasPortRoles ? certificateRole : undefined;
  const names = [identity.name ?? "", commonName ?? ""];
  const [name = "", other = ""] = state?.hasEtcdUsers === true ? names.reverse() : names;
  if (role === undefined && !isName(name)) return NO_CLIENT;
  const user = { kind: "certificate", name: isName(name) ? name : UNNAMED, expiresAtMs } as const;
  const principal = role === undefined ? user : { ...user, role };
  if (state === undefined || other === name || !isName(other)) return { principal };
  // Which name counts depends on a setting, and changing that must not let a disabled user in.
  const namesake = { kind: "certificate", name: other, expiresAtMs } as const;
  return { principal, isWithdrawn: () => permissionsOf(state.view(), namesake) === undefined };
}

function isName(text: string): boolean {
  return text !== OF_ANONYMOUS && isUserName(USER_PREFIXES.certificate + text);
}

/** Whether the text is a token or a JWT, which etcd's clients may send in the place of a password. */
export function isTokenText(text: string): boolean {
  const [, header = ""] = /^([\w-]+)\.[\w-]+\.[\w-]*$/.exec(text) ?? [];
  return parseToken(text) !== undefined || Buffer.from(header, "base64url").includes('"alg"');
}
