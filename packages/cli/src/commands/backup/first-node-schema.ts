import type { OptionSchema } from "../../framework/command/option-schema.ts";

/** The flags of the commands that make the first node of a new cluster. */
export interface FirstNodeFlags {
  readonly id: number;
  readonly storage: "auto" | "rocksdb" | "lmdb";
}

export const FIRST_NODE_SCHEMA: OptionSchema<FirstNodeFlags> = {
  id: { type: "integer", default: 1, doc: "The --id with which the node will be started." },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb"],
    default: "auto",
    doc: "The storage engine. It need not be that of the old cluster.",
  },
};
