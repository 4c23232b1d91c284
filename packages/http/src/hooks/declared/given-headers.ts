/** The headers that change what a request means, and when a route can do without honouring them. */
import type { IncomingHttpHeaders } from "node:http";
import { hasBody, invalid, quote, unsupportedEncoding } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";

/** With these, a cache asks whether its copy is still good. The whole answer is never wrong. */
const OF_CACHES = ["If-None-Match", "If-Modified-Since", "If-Range"];
const GUARDS = ["If-Match", "If-Unmodified-Since", "If"];

/** Programs often put a character set there. None of these changes the bytes. */
const NO_ENCODING = /^\s*(identity|none|utf-?8)?\s*$/i;

/** The conditional headers that a route must refuse, by their names in lower case. */
export function refusedConditions(
  declared: readonly string[],
  isCacheable: boolean,
): readonly { readonly key: string; readonly name: string }[] {
  return (isCacheable ? GUARDS : [...GUARDS, ...OF_CACHES])
    .map((name) => ({ key: name.toLowerCase(), name }))
    .filter(({ key }) => !declared.includes(key));
}

export function conditionRefusal(name: string, route: string): Error {
  return invalid(
    `${name} is not supported by ${route}; /api/kv/KEY takes If-Match and If-None-Match, and /api/txn has conditions`,
  );
}

/** Objects to a body that is not the whole content, byte for byte. */
export function objectionToContent(request: FastifyRequest): Error | undefined {
  const { headers } = request;
  const { "content-encoding": encoding, "content-range": range } = headers;
  if (range !== undefined && !isWhole(range, headers)) {
    return invalid(`Content-Range ${quote(range)} is not supported; send the whole body`);
  }
  if (encoding === undefined || NO_ENCODING.test(encoding) || !hasBody(request)) return undefined;
  return unsupportedEncoding(
    `Content-Encoding ${quote(encoding)} is not supported; send the body unpacked, or leave out the header to store a packed value as it is`,
  );
}

/** Node.js undoes `chunked`, and passes over the codings before it. */
export function objectionToTransfer({ headers }: FastifyRequest): Error | undefined {
  const codings = headers["transfer-encoding"];
  if (codings === undefined || /^(identity\s*,\s*)?chunked$/i.test(codings)) return undefined;
  return invalid(`Transfer-Encoding must be chunked, not ${quote(codings)}`);
}

/** `curl -C -` names the range even if it begins at the first byte. */
function isWhole(range: string, { "content-length": length }: IncomingHttpHeaders): boolean {
  return range === `bytes 0-${Number(length) - 1}/${length}`;
}
