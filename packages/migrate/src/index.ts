export { consulEntryOf, consulProblem } from "./formats/consul-entries.ts";
export { FORMATS, type Format, type Input, readInput } from "./formats/import-formats.ts";
export { checkedKeys, type ImportedKey, type Unit } from "./formats/imported-keys.ts";
export { lineOf } from "./formats/key-lines.ts";
export { Notes } from "./formats/notes.ts";
export { AS_PRINTED, isEncodedText } from "./formats/store-dumps.ts";
export { type LaterWrites, laterWritesLost } from "./later-writes.ts";
export { ACCEPT_LOSSES_OPTION, acceptedLines, refuseLosses } from "./losses.ts";
export {
  FROM_CONSUL_SCHEMA,
  FROM_ETCD_SCHEMA,
  TARGET_SCHEMA,
} from "./moving-schema.ts";
