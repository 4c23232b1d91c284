/**
 * Reads certificate revocation lists (RFC 5280). TLS could check them itself, but would then refuse all
 * clients of a CA that has no list, or whose list is past its next update. As in etcd, neither the
 * dates nor the signature of a list are judged: the file is trusted like that of the CAs.
 * `X509Crl` of @peculiar/x509 would block a running node for 700 ms on a file of 1 MiB, instead of 50.
 */
import { hash, type X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { CaucusError, decodeText } from "@caucus/base";

const INTEGER = 0x02;
const SEQUENCE = 0x30;

export interface RevocationList {
  /** The name of its CA, in DER. */
  readonly issuer: Buffer;
  /** In hexadecimal, as {@link serialOf} gives them. */
  readonly serials: ReadonlySet<string>;
  /** Tells whether two members have the same list. */
  readonly digest: string;
}

interface DerElement {
  readonly tag: number;
  readonly whole: Buffer;
  readonly content: Buffer;
}

/** @throws CaucusError `invalid_argument` unless the file has one or more lists, all of them complete */
export function parseRevocationLists(file: Buffer): readonly RevocationList[] {
  try {
    const lists = file[0] === SEQUENCE ? elementsOf(file).map(({ whole }) => whole) : inPem(file);
    if (lists.length > 0) return lists.map(listOf);
  } catch {
    // The errors of OpenSSL name nothing that an operator could mend.
  }
  const message = "a revocation list is missing, damaged, or neither in PEM nor in DER format";
  throw new CaucusError("invalid_argument", message);
}

export function serialOf({ raw }: X509Certificate): string {
  return signedFields(raw, INTEGER)[0]?.content.toString("hex") ?? "";
}

export function isListOf({ issuer }: RevocationList, authority: X509Certificate): boolean {
  const [_algorithm, _issuer, _validity, subject] = signedFields(authority.raw, SEQUENCE);
  return subject?.content.equals(issuer) === true;
}

function inPem(file: Buffer): Buffer[] {
  const blocks = decodeText(file).matchAll(/-----BEGIN X509 CRL-----([^-]*)/g);
  return [...blocks].map(([, base64 = ""]) => Buffer.from(base64, "base64"));
}

function listOf(der: Buffer): RevocationList {
  // OpenSSL checks the whole structure, but Node.js shows none of it.
  const lines = der.toString("base64").replace(/.{1,64}/g, "$&\n");
  createSecureContext({
    crl: `-----BEGIN X509 CRL-----\n${lines}-----END X509 CRL-----\n`,
    ca: [],
  });
  const [_algorithm, issuer, entries] = signedFields(der, SEQUENCE);
  const serials = elementsOf(entries?.content).map(
    ({ content }) => elementsOf(content)[0]?.content.toString("hex") ?? "",
  );
  return {
    issuer: issuer?.content ?? Buffer.alloc(0),
    serials: new Set(serials),
    digest: hash("sha256", der),
  };
}

/** The fields of one type in the signed part of a certificate or list. */
function signedFields(der: Buffer, wanted: number): DerElement[] {
  const [signed] = elementsOf(elementsOf(der)[0]?.content);
  return elementsOf(signed?.content).filter(({ tag }) => tag === wanted);
}

/** @throws RangeError if the bytes are no series of whole elements */
function elementsOf(bytes: Buffer = Buffer.alloc(0)): DerElement[] {
  const elements: DerElement[] = [];
  for (let at = 0; at < bytes.length; ) {
    const first = bytes.readUInt8(at + 1);
    const start = at + 2 + Math.max(0, first - 0x80);
    const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, first - 0x80));
    if (end > bytes.length) throw new RangeError("an element is cut off");
    const [whole, content] = [bytes.subarray(at, end), bytes.subarray(start, end)];
    elements.push({ tag: bytes.readUInt8(at), whole, content });
    at = end;
  }
  return elements;
}
