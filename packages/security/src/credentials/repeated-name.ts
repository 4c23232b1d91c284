/** Strings, each with the colon that makes it a name, and the braces outside of strings. */
const TOKENS = /("(?:[^"\\]|\\.)*")\s*(:)?|[{}]/g;

/**
 * Whether an object in this valid JSON has a name twice. `JSON.parse` takes the last value, and whoever
 * has checked the text before may have taken the first (RFC 7519 §4).
 */
export function repeatsName(json: string): boolean {
  const open: Set<string>[] = [];
  for (const [token, text = "", colon] of json.matchAll(TOKENS)) {
    if (token === "{") open.push(new Set());
    else if (token === "}") open.pop();
    else if (colon !== undefined) {
      const name: string = JSON.parse(text);
      if (open.at(-1)?.has(name)) return true;
      open.at(-1)?.add(name);
    }
  }
  return false;
}
