/** Gives a value the field names of the HTTP API: `ttlMs` becomes `ttl_ms`, at every depth. */
export function apiJson(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(apiJson);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [
      name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
      apiJson(field),
    ]),
  );
}
