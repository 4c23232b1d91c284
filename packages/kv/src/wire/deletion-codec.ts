/** The bytes of a deletion in slices (see docs/wire/kv.md). */
import {
  DEFERRAL_CAUSES,
  type Deferral,
  type OpenDeletion,
  RESULT_FORMS,
  type Slicing,
} from "../model/deletion.ts";
import type { KeyRange } from "../model/key-range.ts";
import { bytesField, type Field, oneOf, optional, struct, VARINT } from "./field-codec.ts";

/** The bound after the longest key is longer than any key. */
const BOUND = bytesField();
const RANGE = struct<KeyRange>({ from: BOUND, to: optional(BOUND) });

export const SLICING: Field<Slicing> = struct<Slicing>({
  keysMax: VARINT,
  countedBytes: optional(VARINT),
});

export const OPEN_DELETION: Field<OpenDeletion | undefined> = optional(
  struct<OpenDeletion>({
    revision: VARINT,
    from: BOUND,
    rest: RANGE,
    keys: VARINT,
    part: VARINT,
    form: oneOf("form of a result", RESULT_FORMS),
    session: VARINT,
    sequence: VARINT,
  }),
);

export const DEFERRAL: Field<Deferral> = struct<Deferral>({
  cause: oneOf("cause of a deferral", DEFERRAL_CAUSES),
  revision: VARINT,
  keys: RANGE,
});
