/** What other packages of Caucus need. It is not offered to users, and may change. */
export { areEqualBytes } from "./equal-bytes.ts";
export { isOfBolt, otherThanBinary, otherThanText, SIGNATURE_BYTES } from "./file-signatures.ts";
export { parseU64 } from "./unsigned.ts";
