/** A command on users, roles and quotas changes only what it names, whichever node it reaches. */
import assert from "node:assert/strict";
import { type Ran, runCommand } from "@caucus/cli/testing";

export type Run = (line: string) => Promise<Ran>;

export function asRootAt(address: string, secretFile: string): Run {
  const access = [`--endpoint=https://${address}`, `--secret-file=${secretFile}`];
  return (line) => runCommand([...line.split(" "), ...access, "--timeout-ms=30000"]);
}

/** Runs commands that must succeed, and returns the row of a list that begins with `name`. */
export async function rowAfter(
  run: Run,
  what: string,
  name: string,
  ...changes: string[]
): Promise<string> {
  for (const change of changes) {
    const { code, err } = await run(`auth ${what} set ${name} ${change}`.trim());
    assert.equal(code, 0, err);
  }
  const rows = (await run(`auth ${what} list`)).out.replaceAll('"', "").split("\n");
  return (
    rows
      .find((row) => row.startsWith(`${name} `))
      ?.replace(/ +/g, " ")
      .trim() ?? ""
  );
}

export async function assertKeepsUnnamed(run: Run): Promise<void> {
  const [worker, ann, jobs] = ["worker", "user:ann", "jobs/"];
  const role = (...changes: string[]) => rowAfter(run, "role", worker, ...changes);
  const user = (...changes: string[]) => rowAfter(run, "user", ann, ...changes);
  const quota = (...changes: string[]) => rowAfter(run, "quota", jobs, ...changes);
  const refusal = async (line: string) => {
    const { code, err } = await run(line);
    return `${code} ${err}`;
  };

  assert.equal(
    await role("", "", "read=a/* metrics --leases 5", "--streams 7"),
    `${worker} no read=a/* metrics --streams 7 --leases 5`,
  );
  assert.match(await refusal(`auth role set ${worker}`), /^2 .*exists.*--no-permissions/);
  assert.equal(await role("write=b", "--leases 0"), `${worker} no write=b --streams 7`);
  assert.equal(await role("--no-permissions"), `${worker} no --streams 7`);

  assert.equal(
    await user("", "", `--roles ${worker},reader`, "--disabled"),
    `${ann} ${worker},reader yes no`,
  );
  assert.match(await refusal(`auth user set ${ann}`), /^2 .*exists.*--no-roles/);
  assert.equal(await user("--roles reader", "--enabled"), `${ann} reader no no`);
  assert.match(await refusal(`auth user set ${ann} --roles=`), /^2 /);
  for (const attempt of ["first", "second"])
    assert.match(
      await refusal(`auth user set ${ann}e --disabled`),
      /^8 .*no user had that name/,
      attempt,
    );
  assert.equal(await rowAfter(run, "user", `${ann}e`), `${ann}e none yes no`);
  assert.equal(await user("--no-roles"), `${ann} none no no`);

  assert.equal(await quota("--bytes-max 900", "--keys-max 8"), `${jobs} 0 of 8 0 of 900`);
  assert.equal(await quota("--bytes-max 0"), `${jobs} 0 of 8 0`);
}
