import { CaucusError } from "@caucus/base";
import { ADDRESS_BYTES_MAX, type ClusterId, isIdentity, type Member } from "@caucus/raft";

/** Version of the protocol. Every change that an older node can't understand raises it. */
export const PEER_PROTOCOL = 2;

/** Why a member is refused if its disk lacks a receipt that it once held. */
export const OLD_COPY = "runs on an old copy of its data directory";

/** A node as its peers see it. */
export interface LocalPeer {
  readonly member: Member;
  readonly cluster: ClusterId;
  /** Number of times that a node has been started on this data directory. */
  readonly startCounter: number;
}

/** Checks a member received from another node. @throws CaucusError `invalid_argument` */
export function checkMember(member: Member | null | undefined, field: string): Member {
  if (!member) throw invalid(`${field} is missing`);
  checkIdentity(member.key, `${field}.key`);
  const { key, label, rpcAddress, apiAddress } = member;
  if (!Number.isSafeInteger(label) || label <= 0) {
    throw invalid(`${field}.label must be a positive integer, not ${label}`);
  }
  checkAddress(rpcAddress, `${field}.rpcAddress`);
  checkAddress(apiAddress, `${field}.apiAddress`);
  return { key, label, rpcAddress, apiAddress };
}

export function checkIdentity(text: string, field: string): string {
  if (isIdentity(text)) return text;
  throw invalid(
    `${field} must be 32 lowercase hex digits, not ${JSON.stringify(text.slice(0, 40))}`,
  );
}

export function checkCounter(value: number, field: string): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw invalid(`${field} must be an integer from 0 to 2^53 - 1, not ${value}`);
}

function checkAddress(address: string, field: string): void {
  const bytes = Buffer.byteLength(address);
  if (bytes > ADDRESS_BYTES_MAX) {
    throw invalid(`${field} must have at most ${ADDRESS_BYTES_MAX} bytes, not ${bytes}`);
  }
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}
