/** What other packages of Caucus need. It is not offered to users, and may change. */
export { isOfBolt, otherThanBinary, otherThanText, SIGNATURE_BYTES } from "./file-signatures.ts";
export { parseU64 } from "./unsigned.ts";
