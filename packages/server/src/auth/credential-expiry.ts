/** N106: decides whether the credential of a call expires soon, for the member's list of those. */

import type { Socket } from "node:net";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { expiryOf, type Permissions, type Principal } from "@caucus/kv";
import { type AccessControl, type Caller, CheckedCaller, USER_PREFIXES } from "@caucus/node";
import { EXPIRY_WARNING_MS_MAX } from "@caucus/node/internal";
import { identityOf } from "@caucus/security";
import type { Call } from "../admission/call.ts";

/** Programs that renew credentials do so before this share of the lifetime is left. */
const WARNING_SHARE = 1 / 6;
/** A credential that lasts no longer is meant to run out, like that of a login or of one job. */
const SHORT_LIVED_MS = 2 * 86_400_000;
/** An agent is never meant to stop, so its token is listed however short-lived it is. */
const AGENT_WARNING_MS_MIN = 60_000;
const NAME_LENGTH_MAX = 128;

interface Validity {
  readonly issuedAtMs: number;
  readonly expiresAtMs: number;
}

const ofChains = new WeakMap<Socket, Validity>();
/** Saves parsing a document or a JWT for each request. */
const ofTokens = new WeakMap<Permissions, Validity>();

/** Call this once the call is authenticated. Returns the caller. */
export function followExpiry(access: AccessControl, call: Call, caller: Caller): Caller {
  if (!(caller instanceof CheckedCaller)) return caller;
  const { permissions, principal } = caller;
  if (permissions === undefined || principal === undefined) return caller;
  const validity = validityOf(access, call, principal, permissions);
  caller.held = note(access, call, principal, permissions.user, validity);
  const { bearer, socket } = call.arrival;
  const identity = identityOf(socket);
  if (bearer !== undefined && identity.kind === "client") {
    // A port can demand a certificate of clients whose rights come from a token.
    const { expiresAtMs } = identity;
    const name = identity.name.slice(0, NAME_LENGTH_MAX);
    const shown = { kind: "certificate", name, expiresAtMs } as const;
    note(access, call, shown, USER_PREFIXES.certificate + name, chainOf(socket, expiresAtMs));
  }
  return caller;
}

/** Records a request. Returns the function that records that one of its streams is still open. */
function note(
  access: AccessControl,
  call: Call,
  principal: Principal,
  user: string,
  { expiresAtMs, issuedAtMs }: Validity,
): () => void {
  const listedAtMs = expiresAtMs - warningMsOf(expiresAtMs - issuedAtMs, call);
  const used = { principal, user, address: call.peer.source ?? "", expiresAtMs };
  const isDue = (): boolean => listedAtMs < expiresAtMs && access.dateMs() >= listedAtMs;
  if (isDue()) access.expiring.add(used, "request");
  else access.expiring.supersede(used);
  return () => {
    if (isDue()) access.expiring.add(used, "stream");
  };
}

function warningMsOf(lifetimeMs: number, { arrival }: Call): number {
  const warningMs = Math.min(EXPIRY_WARNING_MS_MAX, lifetimeMs * WARNING_SHARE);
  if (arrival.access === "registry:node") return Math.max(warningMs, AGENT_WARNING_MS_MIN);
  return lifetimeMs > SHORT_LIVED_MS ? warningMs : 0;
}

function validityOf(
  access: AccessControl,
  { arrival: { bearer = "", socket } }: Call,
  principal: Principal,
  permissions: Permissions,
): Validity {
  const expiresAtMs = expiryOf(principal, permissions);
  if (expiresAtMs === 0) return { issuedAtMs: 0, expiresAtMs: Number.POSITIVE_INFINITY };
  if (permissions.token) return { issuedAtMs: permissions.token.createdAtMs, expiresAtMs };
  if (principal.kind === "certificate") return chainOf(socket, expiresAtMs);
  const known = ofTokens.get(permissions);
  if (known?.expiresAtMs === expiresAtMs) return known;
  const statedMs =
    principal.kind === "acl"
      ? Date.parse(fieldIn(documentOf(access, principal.hash), "CreateTime"))
      : 1_000 * Number(fieldIn(Buffer.from(bearer.split(".")[1] ?? "", "base64url"), "iat"));
  const validity = { issuedAtMs: statedMs || access.dateMs(), expiresAtMs };
  ofTokens.set(permissions, validity);
  return validity;
}

function chainOf(socket: Socket, expiresAtMs: number): Validity {
  if (!ofChains.has(socket)) ofChains.set(socket, firstToEnd(socket as TLSSocket, expiresAtMs));
  return ofChains.get(socket) as Validity;
}

/** A certificate also ends with the CAs that its client sends along. Roots have a warning of their own. */
function firstToEnd(socket: TLSSocket, expiresAtMs: number): Validity {
  let link: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true);
  let first = { issuedAtMs: Date.parse(link?.valid_from ?? "") || expiresAtMs, expiresAtMs };
  for (; link && link.issuerCertificate !== link; link = link.issuerCertificate) {
    const endMs = Date.parse(link.valid_to ?? "");
    // TLS has not needed a CA that has expired already.
    if (endMs < first.expiresAtMs && endMs > Date.now())
      first = { issuedAtMs: Date.parse(link.valid_from ?? ""), expiresAtMs: endMs };
  }
  return first;
}

function documentOf(access: AccessControl, hash: string): Uint8Array | undefined {
  const alias = access.read("acl-alias", `token/${hash}`);
  return alias && access.read("acl", alias.target)?.document;
}

/** Empty if the bytes are no JSON object with that field. */
function fieldIn(json: Uint8Array | undefined, name: string): string {
  try {
    return String(JSON.parse(new TextDecoder().decode(json))[name] ?? "");
  } catch {
    return "";
  }
}
