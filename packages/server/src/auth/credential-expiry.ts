/** N106: decides whether the credential of a call expires soon, for the member's list of those. */

import type { Socket } from "node:net";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { expiryOf, type Permissions, type Principal } from "@caucus/kv";
import {
  type AccessControl,
  type Caller,
  CheckedCaller,
  EXPIRY_WARNING_MS_MAX,
  USER_PREFIXES,
} from "@caucus/node";
import { identityOf } from "@caucus/security";
import type { Call } from "../limits/call.ts";

/** Programs that renew credentials do so before this share of the lifetime is left. */
const WARNING_SHARE = 1 / 6;
/** A credential that lasts no longer is meant to run out, like that of a login or of one job. */
const SHORT_LIVED_MS = 2 * 86_400_000;
/** An agent is never meant to stop, so its token is listed however short-lived it is. */
const AGENT_WARNING_MS_MIN = 60_000;
const NAME_LENGTH_MAX = 128;

type Use = "request" | "stream";

interface Validity {
  readonly issuedAtMs: number;
  readonly expiresAtMs: number;
}

const ENDLESS: Validity = { issuedAtMs: 0, expiresAtMs: Number.POSITIVE_INFINITY };

const ofChains = new WeakMap<Socket, Validity>();
/** Saves parsing a document or a JWT for each request. */
const ofTokens = new WeakMap<Permissions, Validity>();

/** Call this once the call is authenticated. Returns the caller. */
export function followExpiry(access: AccessControl, call: Call, caller: Caller): Caller {
  if (!(caller instanceof CheckedCaller) || caller.permissions === undefined) return caller;
  noteUse(access, call, caller, "request");
  caller.origin = call;
  caller.held = noteStream;
  const { bearer, socket } = call.arrival;
  const identity = identityOf(socket);
  if (bearer !== undefined && identity.kind === "client") {
    // A port can demand a certificate of clients whose rights come from a token.
    const validity = chainOf(socket, identity.expiresAtMs);
    if (access.expiring.isEmpty && !isDue(access, call, validity)) return caller;
    const name = identity.name.slice(0, NAME_LENGTH_MAX);
    const shown = { kind: "certificate", name, expiresAtMs: identity.expiresAtMs } as const;
    record(
      access,
      call,
      { principal: shown, user: USER_PREFIXES.certificate + name },
      validity,
      "request",
    );
  }
  return caller;
}

function noteStream(access: AccessControl, caller: CheckedCaller): void {
  noteUse(access, caller.origin as Call, caller, "stream");
}

/** Records a request, or that a stream is still open. While no credential expires soon, it only compares. */
function noteUse(
  access: AccessControl,
  call: Call,
  { permissions, principal }: CheckedCaller,
  use: Use,
): void {
  if (permissions === undefined || principal === undefined) return;
  const validity = validityOf(access, call, principal, permissions);
  if (access.expiring.isEmpty && !isDue(access, call, validity)) return;
  record(access, call, { principal, user: permissions.user }, validity, use);
}

function record(
  access: AccessControl,
  call: Call,
  { principal, user }: { readonly principal: Principal; readonly user: string },
  validity: Validity,
  use: Use,
): void {
  const used = {
    principal,
    user,
    address: call.peer.source ?? "",
    expiresAtMs: validity.expiresAtMs,
  };
  if (isDue(access, call, validity)) access.expiring.add(used, use);
  else if (use === "request") access.expiring.supersede(used);
}

function isDue(access: AccessControl, call: Call, { expiresAtMs, issuedAtMs }: Validity): boolean {
  const listedAtMs = expiresAtMs - warningMsOf(expiresAtMs - issuedAtMs, call);
  return listedAtMs < expiresAtMs && access.dateMs() >= listedAtMs;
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
  if (expiresAtMs === 0) return ENDLESS;
  if (principal.kind === "certificate") return chainOf(socket, expiresAtMs);
  const known = ofTokens.get(permissions);
  if (known?.expiresAtMs === expiresAtMs) return known;
  const statedMs = permissions.token
    ? permissions.token.createdAtMs
    : principal.kind === "acl"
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
