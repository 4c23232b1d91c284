/**
 * Most routes refuse every query parameter that they do not declare. The others have always let
 * strangers pass, such as those with which clients get around caches. They refuse only the names that
 * ask for something.
 */
import { invalid, quote } from "@caucus/server/http";

/** Conditions of this API and of similar ones, spelt as {@link plain} does. */
const CONDITIONS =
  /^(lock|sequence|lowestunanswered|lease|(after|if|mod)?revision|consistency|consistent|maxstalems|wait|cas|ttl(ms)?|dryrun|if(none)?match|prev(value|index|exist)|expected.+)$/;

/** On a read, these are a fence or a session only as numbers. Otherwise they are meant for a proxy. */
const NUMBERED = /^(token|session)$/;

export interface DeclaredQuery {
  readonly isStrict: boolean;
  readonly declared: readonly string[];
  /**
   * For a route that changes something: the fields of its body, and the parameters of all routes, spelt
   * as {@link plain} does.
   */
  readonly options: readonly ReadonlySet<string>[];
}

/** The same for `ttl_ms`, `ttlMs` and `TTL-MS`. */
export function plain(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, "");
}

export function objectionToQuery(
  query: Readonly<Record<string, unknown>>,
  rules: DeclaredQuery,
): Error | undefined {
  for (const name in query) {
    if (!asks(name, query[name], rules)) continue;
    const known = rules.declared.join(", ") || "none";
    return invalid(`unknown query parameter ${quote(name)}; known: ${known}`);
  }
  return undefined;
}

function asks(
  given: string,
  value: unknown,
  { declared, isStrict, options }: DeclaredQuery,
): boolean {
  if (declared.includes(given)) return false;
  if (isStrict) return true;
  const name = plain(given);
  if (CONDITIONS.test(name) || options.some((names) => names.has(name))) return true;
  return NUMBERED.test(name) && /^\d+$/.test(String(value));
}
