/** The headers and trailers of gRPC. */
import { encodeUtf8 } from "@caucus/base";
import { encodeHeaders, type Headers } from "./hpack.ts";

export const STATUS_CODES = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

export interface CallStatus {
  readonly code: number;
  readonly message: string;
}

export type Metadata = Readonly<Record<string, string | undefined>>;

const GRPC_TYPE = "application/grpc";
/** Escaped, the longest message still fits into the headers that clients take. */
const MESSAGE_BYTES_MAX = 4_000;

export const RESPONSE_HEAD: Uint8Array = encodeHeaders({
  ":status": "200",
  "content-type": GRPC_TYPE,
});
export const SUCCESS: Uint8Array = encodeHeaders({ "grpc-status": "0" });
/** The whole answer to a request that is no call of gRPC. */
export const NOT_GRPC: Uint8Array = encodeHeaders({
  ":status": "415",
  "grpc-status": String(STATUS_CODES.invalidArgument),
  "grpc-message": "HTTP/2 is only for gRPC here; use HTTP/1.1",
});

export interface CallTarget {
  readonly authority: string;
  readonly usesTls: boolean;
}

/** `path` is `/package.Service/Method`. */
export function requestHead(to: CallTarget, path: string, metadata: Metadata = {}): Uint8Array {
  return encodeHeaders({
    ":method": "POST",
    ":scheme": to.usesTls ? "https" : "http",
    ":path": path,
    ":authority": to.authority,
    "content-type": GRPC_TYPE,
    te: "trailers",
    ...metadata,
  });
}

export function isGrpcRequest(headers: Headers): boolean {
  const type = headers.get("content-type") ?? "";
  const isGrpc = type === GRPC_TYPE || /^application\/grpc[+;]/.test(type);
  return isGrpc && headers.get(":method") === "POST";
}

export function trailersOf({ code, message }: CallStatus, metadata: Metadata = {}): Uint8Array {
  let escaped = "";
  for (const byte of encodeUtf8(message.slice(0, MESSAGE_BYTES_MAX))) {
    // A cut within a character would keep clients from unescaping the rest.
    if (escaped.length >= MESSAGE_BYTES_MAX && (byte & 0xc0) !== 0x80) break;
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x25;
    const hex = byte.toString(16).toUpperCase().padStart(2, "0");
    escaped += isPlain ? String.fromCharCode(byte) : `%${hex}`;
  }
  // HTTP/2 allows no space at either end of a value.
  const text = escaped.replace(/^ | $/g, "%20");
  return encodeHeaders({ "grpc-status": String(code), "grpc-message": text, ...metadata });
}

/** Undefined if the trailers have none. */
export function statusIn(trailers: Headers | undefined): CallStatus | undefined {
  const code = trailers?.get("grpc-status") ?? "";
  if (!/^\d{1,9}$/.test(code)) return undefined;
  const message = trailers?.get("grpc-message") ?? "";
  try {
    return { code: Number(code), message: decodeURIComponent(message) };
  } catch {
    return { code: Number(code), message };
  }
}

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 36e5,
  M: 6e4,
  S: 1e3,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** How long the client waits, in ms; undefined: for ever. */
export function timeoutIn(headers: Headers): number | undefined {
  const text = headers.get("grpc-timeout");
  if (text === undefined || !/^\d{1,8}[HMSmun]$/.test(text)) return undefined;
  return Math.ceil(Number.parseInt(text, 10) * (UNIT_MS[text.slice(-1)] ?? 1));
}
