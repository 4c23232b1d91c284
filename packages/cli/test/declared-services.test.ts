import assert from "node:assert/strict";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type Ran, runCommand } from "../testing/run-command.ts";

async function shown(text: string, ...flags: readonly string[]): Promise<Ran> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-services-"));
  const folder = temporary.path;
  await writeFile(join(folder, "node.toml"), text);
  return await runCommand(["config", "show", "--conf", join(folder, "node.toml"), ...flags]);
}

test("caucus config shows the services of a file, however TOML writes them, but not their headers", async () => {
  const headings = `[[services]]\r\nname = "web"\r\nport = 80\r\n[[services.checks]]\r\nhttp = "http://me:sesame@localhost/"\r\n[services.checks.headers]\r\nx-key = "sesame"\r\n[[services]]\r\nname = "db"\r\nmeta.a = "b"\r\n[log]\r\nlevel = "warn"`;
  const inline = `services = [{ name = "web", port = 80, checks = [{ http = "http://localhost/" }] }, { name = "db" }]`;
  for (const text of [headings, inline]) {
    const { code, err, out } = await shown(text);
    assert.equal(code, 0, err);
    assert.match(
      out,
      /^services +web \(id=web port=80 checks=http\) .*node.toml:1 .*\nservices +db \(id=db\) /m,
    );
    assert.doesNotMatch(out + (await shown(text, "--json")).out, /sesame/);
  }
});

test("a mistake in [[services]] is named with its line", async () => {
  const web = '[[services]]\nname = "web"\n';
  const cases: readonly (readonly [string, RegExp])[] = [
    [
      '[services]\nname = "web"',
      /line 1: services must be tables that each begin with \[\[services\]\]/,
    ],
    ['[[service]]\nname = "web"', /line 1: .*did you mean \[\[services\]\]/],
    ["[[services]]\nport = 1", /line 1: .*name is missing/],
    [`${web}port = "80"`, /line 3: services.port must be an integer, not a string/],
    [`${web}port = 70000`, /line 1: .*port must be an integer from 0 to 65535/],
    [`${web}tags = "a"`, /line 3: services.tags must be a list of strings/],
    [`${web}meta = { version = 2 }`, /line 3: services.meta.version must be a string/],
    [`${web}data_dir = "d"`, /line 3: .*must be above the first section/],
    [`${web}${web}`, /line 3: .*two instances have the id "web"/],
    [`${web}id = "caucus"`, /the node's own/],
    [`${web}[services.checks]\nttl_ms = 1000`, /line 3: .*begin with \[\[services.checks\]\]/],
    [`${web}[[services.checks]]\nttl = "10s"`, /line 4: .*did you mean ttl_ms/],
    [`${web}[[services.checks]]\nttl_ms = 1000\nstatus = "ok"`, /status must be one of passing/],
    [`${web}"\\u001b[2J" = 1`, /line 3: unknown key \\u001b/],
  ];
  for (const [text, message] of cases) {
    const { code, err } = await shown(text);
    assert.equal(code, 2, text);
    assert.match(err, message);
  }
  assert.match((await shown("", "--services", "web")).err, /unknown option --services/);
});
