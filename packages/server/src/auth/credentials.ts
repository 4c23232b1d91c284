/** Reads the credential of a request: from a header if it has one, otherwise from its connection. */
import type { Socket } from "node:net";
import { type Credential, isPlainName, isUserName, ROLES_MAX, USER_PREFIXES } from "@caucus/node";
import {
  identityOf,
  type JwtRefusal,
  type JwtVerifier,
  type NodeSecurity,
  parseToken,
  type VerifiedJwt,
} from "@caucus/security";
import { readSignInToken } from "@caucus/security/internal";
import type { Arrival } from "../admission/call.ts";

/** Why a credential is of no use, whatever the state says. */
export interface BadCredential {
  readonly failure: "malformed" | "in_url" | "certificate" | JwtRefusal;
  /** Only where it helps the client without helping somebody who guesses. */
  readonly hint?: string;
}

const MALFORMED: BadCredential = { failure: "malformed" };
const IN_URL: BadCredential = {
  failure: "in_url",
  hint: "a token in a URL is not accepted, because URLs end up in logs; revoke it, and send a new one as Authorization: Bearer TOKEN",
};

type Signers = Partial<Pick<NodeSecurity, "ring">>;

/** The last token of each connection, to save hashing it. Its validity is judged for every request. */
const lastTokens = new WeakMap<Socket, { readonly text: string; readonly shown: Credential }>();

/** Returns a promise only for a JWT that is new to this node. */
export function credentialOf(
  { bearer: text, socket, url = "" }: Pick<Arrival, "bearer" | "socket" | "url">,
  jwts: JwtVerifier | undefined,
  signers?: Signers,
): Credential | BadCredential | Promise<Credential | BadCredential> {
  if (text === undefined)
    return /[?&](access_)?token=(caucus_|eyJ)/.test(url) ? IN_URL : ofConnection(socket);
  const token = ofToken(text, socket, signers);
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

function ofToken(text: string, socket: Socket, signers: Signers = {}): Credential | undefined {
  const last = lastTokens.get(socket);
  if (last !== undefined && isSameSecret(last.text, text)) return last.shown;
  const token = parseToken(text);
  const shown: Credential | undefined =
    token === undefined
      ? ofSignIn(text, signers)
      : { principal: { kind: "token", id: token.id }, tokenHash: token.hash };
  if (shown !== undefined) lastTokens.set(socket, { text, shown });
  return shown;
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

function ofConnection(socket: Socket): Credential | BadCredential {
  const identity = identityOf(socket);
  if (identity.kind === "root") return { principal: { kind: "root" } };
  if (identity.kind === "none") {
    const { refusal } = identity;
    return refusal === undefined
      ? { principal: undefined }
      : { failure: "certificate", hint: refusal.message };
  }
  if (identity.kind === "client" && isUserName(USER_PREFIXES.certificate + identity.name)) {
    const { expiresAtMs, name } = identity;
    return { principal: { kind: "certificate", name, expiresAtMs } };
  }
  return { failure: "certificate", hint: "the certificate does not name a client" };
}
