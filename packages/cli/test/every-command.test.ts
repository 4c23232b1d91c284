/** What must hold for every command that talks to a cluster, taken from the table of commands. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { type CommandHelp, type OptionSpec, optionName, withSubcommands } from "@caucus/cli-base";
import { CLIENT_SCHEMA } from "@caucus/cli-base/client";
import { COMMANDS, loadAll } from "../src/commands.ts";
import { type Ran, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

/** Arguments with which a command does its work; each form is tried. A new command fails without an entry. */
const FORMS: Readonly<Record<string, readonly string[]>> = {
  "node log-level": ["", "debug"],
  "kv get": ["a"],
  "kv put": ["a 1", "a 1 --ttl 1h"],
  "kv delete": ["a", "a --prefix"],
  "kv history": ["a"],
  "kv changes": ["b"],
  "kv diff": ["b --since 1"],
  "kv revert": ["c --to 1 --yes"],
  "kv txn": ['{"success":[{"op":"delete","key":"a"}]}'],
  "kv compact": ["1"],
  "kv retention": ["", "--bytes-max 1"],
  "lease grant": ["1h"],
  "lease keep-alive": ["1"],
  "lease revoke": ["1"],
  "lease show": ["1"],
  "session close": ["999999"],
  import: ["-"],
  "throttle set": ["10.0.0.7 --rate 1"],
  "throttle delete": ["10.0.0.7"],
  "cluster add": ["2"],
  "cluster promote": ["2"],
  "cluster demote": ["2"],
  "cluster remove": ["2"],
  "cluster policy": ["", "--automatic off"],
  "auth token create": ["a --roles reader"],
  "auth token revoke": ["0123456789abcdef"],
  "auth role set": ["a read=a"],
  "auth role delete": ["a"],
  "auth user set": ["cert:a --roles a"],
  "auth user delete": ["cert:a"],
  "auth quota set": ["a --keys-max 1"],
  "auth quota delete": ["a"],
  "auth can": ["read a", "metrics"],
  "audit verify": ["/dev/null/log"],
  "profile set": ["a"],
  backup: ["-"],
};

/** These take locks of their own, examine the machine, or need a registry or a secret, and are tested with processes. */
const ELSEWHERE = ["lock", "elect", "doctor", "service", "auth user passwords"];

/** Flags that act only on what the recorder refuses, on a file, or on unusual arguments. */
const UNSEEN = [
  ...["list", "watch", "changes", "diff", "usage"].map((word) => `kv ${word} --literal`),
  "auth quota set --literal",
  "auth role set --literal",
  "cluster remove --keep-replacement",
  "lease keep-alive --once",
  "cluster add --no-wait",
  "kv revert --controllers-stopped",
  "import --controllers-stopped",
  "kv revert --destroy-objects",
  "import --destroy-objects",
  "kv revert --encryption-checked",
  "import --encryption-checked",
  "import --accept-losses",
  "export --accept-losses",
  "export --literal",
  "import --literal",
  "audit verify --id",
  "audit verify --from",
  "audit verify --offline",
];

interface Seen extends Ran {
  readonly requests: readonly string[];
}

type Run = (line: string, environment?: Record<string, string>) => Promise<Seen>;

/** Reads, sessions and fenced requests reach a node. All others are refused, so that its keys stay the same. */
function withRecorder(
  body: (run: Run, commands: readonly CommandHelp[]) => Promise<void>,
): Promise<void> {
  return withClient(async (client, endpoint) => {
    for (const key of ["a", "b", "a", "c1", "c2"]) await client.write(key, "1");
    let requests: string[] = [];
    const server = createServer(async (request, response) => {
      const { method = "", url = "" } = request;
      const sent = await text(request);
      requests.push(
        `${method} ${url.replaceAll(/(timeout_ms=|session=|sessions\/)\d+/g, "$1N")} ${sent}`,
      );
      const isPassed =
        method === "GET" ? !/watch|backup|top/.test(url) : /lock=|\/sessions/.test(url);
      const headers = sent === "" ? {} : { "content-type": `${request.headers["content-type"]}` };
      const answer = isPassed
        ? await fetch(endpoint + url, { method, headers, body: sent || null })
        : Response.json(
            { status: 400, code: "invalid_argument", detail: "recorded" },
            { status: 400 },
          );
      response
        .writeHead(answer.status, { "content-type": "application/json" })
        .end(await answer.text());
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const XDG_STATE_HOME = mkdtempSync(join(tmpdir(), "caucus-state-"));
    const own = {
      XDG_STATE_HOME,
      CAUCUS_ENDPOINT: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      HOME: "/dev/null",
    };
    const run: Run = async (line, environment) => {
      requests = [];
      const stdin = Buffer.from('{"key":"a","value":"1"}');
      const ran = await runCommand(line.trim().split(/ +/), {
        stdin,
        environment: { ...own, ...environment },
      });
      return { ...ran, requests: requests.toSorted() };
    };
    const commands = withSubcommands(await loadAll(COMMANDS)).filter(
      ({ name, schema }) =>
        "endpoint" in schema && !ELSEWHERE.some((words) => `${name} `.startsWith(`${words} `)),
    );
    assert.ok(commands.length > 40);
    await body(run, commands).finally(() => {
      server.close().closeAllConnections();
      rmSync(XDG_STATE_HOME, { recursive: true });
    });
  });
}

function linesOf({ name, positionals }: CommandHelp): readonly string[] {
  assert.ok(
    name in FORMS || positionals.every(({ optional }) => optional),
    `${name} needs an entry in FORMS`,
  );
  return (FORMS[name] ?? [""]).map((form) => `${name} ${form}`);
}

test("with a stale fence, every command that would change something exits with 12 and changes nothing", () =>
  withRecorder(async (run, commands) => {
    const isChange = (request: string): boolean => !/^GET |^POST \/api\/auth\/can/.test(request);
    for (const line of commands.flatMap(linesOf)) {
      const free = await run(line);
      assert.ok(free.requests.length > 0 || line.startsWith("audit"), `${line}: ${free.err}`);
      const fenced = await run(line, { CAUCUS_LOCK: "job", CAUCUS_LOCK_TOKEN: "5" });
      assert.equal(
        fenced.code,
        free.requests.some(isChange) ? 12 : free.code,
        `${line}: ${fenced.err}`,
      );
      const unfenced = fenced.requests.filter(
        (one) => isChange(one) && !one.includes("lock=job&token=5"),
      );
      // An import and a revert write within a session of their own.
      assert.deepEqual(
        unfenced.filter((one) => !(/^(import|kv revert)/.test(line) && one.includes("/sessions"))),
        [],
        line,
      );
    }
  }));

function sampleOf(field: string, spec: OptionSpec): string {
  if (spec.type === "flag") return "";
  if (spec.type === "choice")
    return spec.choices.find((one) => one !== spec.default && one !== "ndjson") ?? "";
  if (field === "depth") return "3";
  if (field === "planDir") return "/dev/null";
  return field === "ttl" ? "2h" : field === "after" ? "a" : "2";
}

test("every flag of a command changes what it sends or says, or is refused", () =>
  withRecorder(async (run, commands) => {
    const ignored: string[] = [];
    for (const command of commands) {
      const [line = ""] = linesOf(command);
      const own = Object.entries(command.schema).filter(([field]) => !(field in CLIENT_SCHEMA));
      const outcome = async (more: string): Promise<string> => {
        const { code, err, out, requests } = await run(`${line} ${more}`);
        return JSON.stringify([code, err, line.startsWith("session") || out, requests]);
      };
      const plain = await outcome("");
      if (own.length > 0) assert.equal(await outcome(""), plain, `${line} varies by itself`);
      for (const [field, spec] of own) {
        const flag = `--${optionName(field)}`;
        if ((await outcome(`${flag} ${sampleOf(field, spec)}`)) === plain)
          ignored.push(`${command.name} ${flag}`);
      }
      if (command.name === "audit verify") continue;
      for (const flag of [
        "--token-file",
        "--ca-file",
        "--cert-file",
        "--key-file",
        "--secret-file",
        "--profile",
      ]) {
        const { code, requests } = await run(`${line} ${flag} missing`);
        assert.deepEqual([code, requests], [2, []], `${line} ${flag}`);
      }
      const { code, out } = await run(`${line} --json`);
      if (code === 0 && command.name !== "export") JSON.parse(out);
    }
    assert.deepEqual(
      ignored.filter((one) => !UNSEEN.includes(one)),
      [],
    );
  }));

test("options may stand before and between the words of every command", () =>
  withRecorder(async (run, commands) => {
    for (const command of commands) {
      const rest = (linesOf(command)[0] ?? "").slice(command.name.length);
      const usual = await run(`${command.name} ${rest} --json --timeout-ms 9000`);
      for (const line of [
        `--timeout-ms 9000 --json ${command.name}`,
        `--json ${command.name.replace(/ |$/, " --timeout-ms 9000 ")}`,
      ]) {
        const { code, requests } = await run(`${line} ${rest}`);
        assert.deepEqual([code, requests], [usual.code, usual.requests], line);
      }
    }
    assert.match((await run("--endpont a:1 kv get a")).err, /did you mean --endpoint\?/);
    assert.match((await run("--json kv gte a")).err, /did you mean kv get\?/);
    assert.match((await run("--json")).err, /no known command follows --json/);
  }));
