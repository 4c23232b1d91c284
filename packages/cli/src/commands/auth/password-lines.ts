/** Reads lines of NAME:PASSWORD. No message quotes a line: it may be all password. */
import { printable } from "@caucus/base";
import { ExitError, jsonOf } from "@caucus/cli-base";

export interface PasswordLine {
  /** With `user:`. */
  readonly user: string;
  readonly password: string;
  readonly line: number;
}

/** `known` has the names of all users. @throws ExitError unless each line means one of them */
export function passwordsIn(text: string, known: ReadonlySet<string>): readonly PasswordLine[] {
  const found = new Map<string, PasswordLine>();
  for (const [at, content] of text.split(/\r\n?|\n/).entries()) {
    const line = at + 1;
    const refuse = (problem: string): Error =>
      new ExitError("usage", printable(`nothing was changed, because line ${line} ${problem}`));
    const readings = readingsOf(content);
    const [meant, other] = readings.filter(({ user }) => known.has(user));
    if (meant === undefined && /^\s*(#|$)/.test(content)) continue;
    if (readings.length === 0) throw refuse("must be NAME:PASSWORD");
    if (meant === undefined)
      throw refuse("names no user; make one with caucus auth user set user:NAME");
    if (other !== undefined)
      throw refuse('could mean two users, since a name has a colon; write it as "NAME":PASSWORD');
    if (meant.password !== meant.password.trim())
      throw refuse(
        "has a blank before or after its password; if that is meant, set the password with etcdctl or the API",
      );
    const before = found.get(meant.user);
    if (before !== undefined) throw refuse(`names ${meant.user}, like line ${before.line}`);
    found.set(meant.user, { user: meant.user, password: meant.password, line });
  }
  if (found.size === 0) throw new ExitError("usage", "FILE has no line NAME:PASSWORD");
  return [...found.values()];
}

/** Any colon may end the name, which may also be in quotes. */
function readingsOf(content: string): readonly Omit<PasswordLine, "line">[] {
  return [...content.matchAll(/(?<!^):/g)].flatMap(({ index }) => {
    const [name, password] = [content.slice(0, index), content.slice(index + 1)];
    const unquoted = name.startsWith('"') ? jsonOf(name) : undefined;
    const names = typeof unquoted === "string" ? [name, unquoted] : [name];
    return names.map((each) => ({ user: `user:${each}`, password }));
  });
}
