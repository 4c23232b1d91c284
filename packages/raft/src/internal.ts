/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { copyBytes } from "./core/given-bytes.ts";
export { needsAnnouncements } from "./core/message.ts";
export { checkedRules } from "./memory/state-rules.ts";
export {
  decodeConfiguration,
  encodeConfiguration,
  readConfiguration,
  readMember,
  writeConfiguration,
  writeMember,
} from "./wire/configuration-codec.ts";
export { readEntry, writeEntry } from "./wire/entry-codec.ts";
export { readIdentity, writeIdentity } from "./wire/identity-codec.ts";
export {
  decodeSnapshotMeta,
  encodeSnapshotMeta,
  readSnapshotMeta,
  writeSnapshotMeta,
} from "./wire/snapshot-codec.ts";
