/** Adds fields under the names that an earlier release gave them. JSON and comparisons don't see them. */
export function withDeprecated<Value extends object>(value: Value, fields: Partial<Value>): Value {
  for (const [name, field] of Object.entries(fields)) {
    Object.defineProperty(value, name, { value: field });
  }
  return value;
}
