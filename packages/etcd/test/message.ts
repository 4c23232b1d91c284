/** Messages as tests see them: bytes are text in Latin-1, and integers that fit are numbers. */

export interface Message {
  readonly [field: string]: unknown;
  readonly end?: string;
  readonly header?: { readonly revision?: number; readonly member_id?: Id };
  readonly ID?: Id;
  readonly TTL?: number;
  readonly count?: number;
  readonly more?: boolean;
  readonly kv?: KeyValue;
  readonly kvs?: readonly KeyValue[];
  readonly responses?: readonly { readonly response_range?: Message }[];
  readonly events?: readonly WatchEvent[];
  readonly watch_id?: number;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly fragment?: boolean;
}

export type Id = number | string;

export interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: number;
  readonly mod_revision: number;
  readonly version?: number;
  readonly lease?: Id;
}

export interface WatchEvent {
  readonly type?: "DELETE";
  readonly kv: KeyValue;
  readonly prev_kv?: KeyValue;
}

function isBytes(method: string, field: string): boolean {
  if (field === "name") return !/^(Authenticate|Member|User|Role)/.test(method);
  return ["key", "keys", "value", "range_end", "blob"].includes(field);
}

function convert(
  value: unknown,
  field: string,
  of: (text: string, field: string) => unknown,
): unknown {
  if (typeof value === "string") return of(value, field);
  if (Array.isArray(value)) return value.map((each) => convert(each, field, of));
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value).map(([name, each]) => [name, convert(each, name, of)]);
  return Object.fromEntries(fields);
}

export function toWire(method: string, request: Message): object {
  return convert(request, "", (text, field) =>
    isBytes(method, field) ? Buffer.from(text, "latin1").toString("base64") : text,
  ) as object;
}

export function fromWire(method: string, answer: object): Message {
  return convert(answer, "", (text, field) => {
    if (isBytes(method, field)) return Buffer.from(text, "base64").toString("latin1");
    return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
  }) as Message;
}
