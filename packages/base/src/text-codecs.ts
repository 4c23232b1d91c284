type Codecs = Pick<typeof globalThis, "TextDecoder" | "TextEncoder">;

/** Jest's jsdom hides these two globals, so they are looked for at their first use, and not on import. */
export function textCodecs(): Codecs {
  return typeof TextDecoder === "function"
    ? globalThis
    : (process.getBuiltinModule("node:util") as Codecs);
}
