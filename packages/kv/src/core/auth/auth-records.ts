/** Reads the tables of tokens, roles, users and the like. */
import { DecodeError } from "@caucus/base";
import type { AuthTable, RecordIn } from "../../model/auth-command.ts";
import { authKey } from "../../model/key-layout.ts";
import { keyAfter, prefixEnd } from "../../model/key-range.ts";
import { builtInRole, type RoleRecord } from "../../model/rights.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { AUTH_RECORD } from "../../wire/auth-codec.ts";

export function readAuthRecord<Table extends AuthTable>(
  reader: PointReader,
  table: Table,
  name: string,
): RecordIn<Table> | undefined {
  const bytes = reader.get(authKey(table, name));
  return bytes === undefined ? undefined : recordIn(table, bytes);
}

export function readRole(reader: PointReader, name: string): RoleRecord | undefined {
  return builtInRole(name) ?? readAuthRecord(reader, "role", name);
}

/** Returns the first stored records with names above `after`, at most `limit`. */
export function listAuthRecords<Table extends AuthTable>(
  reader: StateReader,
  table: Table,
  after: string,
  limit: number,
): readonly RecordIn<Table>[] {
  const range = { from: keyAfter(authKey(table, after)), to: prefixEnd(authKey(table, "")), limit };
  return reader.scan(range).map(({ value }) => recordIn(table, value));
}

function recordIn<Table extends AuthTable>(table: Table, bytes: Uint8Array): RecordIn<Table> {
  const record = AUTH_RECORD.decode(bytes);
  if (record.kind !== table) throw new DecodeError(`a ${record.kind} is stored as a ${table}`);
  return record as RecordIn<Table>;
}
