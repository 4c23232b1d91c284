import { CaucusError } from "@caucus/base";

/** Parameters that are undefined are left out. */
export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

/** `path` starts with a slash. */
export function apiUrl(endpoint: string, path: string, query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) parameters.set(name, String(value));
  }
  const text = parameters.toString();
  return text === "" ? `${endpoint}${path}` : `${endpoint}${path}?${text}`;
}

export function lockPath(name: string, kind: "locks" | "elections" = "locks"): string {
  return `/api/${kind}/${pathSegment("name", name)}`;
}

/** @throws CaucusError `invalid_argument` for what would lead to another path, or is no Unicode */
export function pathSegment(field: string, text: string): string {
  if (typeof text === "string" && !/^\.{0,2}$|\p{Surrogate}/u.test(text))
    return encodeURIComponent(text);
  const message = `${field} must be text other than "", "." and "..", not ${JSON.stringify(text)}`;
  throw new CaucusError("invalid_argument", message);
}
