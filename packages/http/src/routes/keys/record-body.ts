import type { StoredBody } from "@caucus/api";
import type { KeyRecord } from "@caucus/node";
import { textOrBase64 } from "../../schemas/key-value-input.ts";

/** What all routes of the API say of a record besides its key, value and lease. */
export function metadataOf(
  record: KeyRecord,
): Pick<StoredBody, "create_revision" | "mod_revision" | "version"> {
  return {
    create_revision: record.createRevision,
    mod_revision: record.modRevision,
    version: record.version,
  };
}

export function storedBody(key: string, record: KeyRecord): StoredBody {
  const { encoding, value } = textOrBase64(record.value);
  const { create_revision, mod_revision, version } = metadataOf(record);
  return { key, value, encoding, create_revision, mod_revision, version };
}
