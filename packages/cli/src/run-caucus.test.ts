import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { CaucusError } from "@caucus/base";
import { freePorts } from "@caucus/base/testing";
import {
  allowedText,
  type CliCommand,
  defaultText,
  defineCommand,
  type Environment,
  EXIT_CODES,
  ExitError,
  optionName,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, DEFAULT_ENDPOINTS } from "@caucus/cli-base/client";
import { createNodeCommand } from "@caucus/daemon";
import { LOG_SCHEMA } from "@caucus/daemon/options";
import { sourceOf } from "../test/source-of.ts";
import { STATUS_COMMAND } from "./commands/cluster/status-command.ts";
import { DEMO_COMMAND } from "./commands/demo/demo-command.ts";
import { REJOIN_COMMAND } from "./commands/node/rejoin-command.ts";
import { COMMANDS as ALL_COMMANDS } from "./commands.ts";
import { runCaucus } from "./run-caucus.ts";

const COMMANDS: readonly CliCommand[] = [
  DEMO_COMMAND,
  createNodeCommand(
    () => assert.fail("no node shall start"),
    () => assert.fail("no agent shall start"),
  ),
  STATUS_COMMAND,
  REJOIN_COMMAND,
];

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

async function run(...argv: readonly string[]): Promise<Ran> {
  return await runIn({}, ...argv);
}

async function runIn(environment: Environment, ...argv: readonly string[]): Promise<Ran> {
  let out = "";
  let err = "";
  const code = await runCaucus(argv, COMMANDS.map(sourceOf), {
    stdout: { write: (text) => (out += text) },
    stderr: { write: (text) => (err += text) },
    stdin: () => assert.fail("nobody reads"),
    environment,
  });
  return { code, out, err };
}

/** Joins all lines and removes the indentation. */
function flat(text: string): string {
  return text.replaceAll(/\s+/g, " ");
}

describe("help", () => {
  for (const command of COMMANDS) {
    it(`of ${command.name} lists every option with its default and what is allowed`, async () => {
      const { code, out } = await run(command.name, "--help");
      assert.equal(code, 0);
      for (const [field, spec] of Object.entries(command.schema)) {
        if (spec.settableBy === "environment") continue;
        if (spec.settableBy === "file") {
          assert.ok(flat(out).includes(`[[${field}]] (in the configuration file) ${spec.doc}`));
          continue;
        }
        const start = out.indexOf(`\n  --${optionName(field)}`);
        assert.notEqual(start, -1, field);
        const next = out.indexOf("\n  --", start + 1);
        const text = flat(out.slice(start, next === -1 ? undefined : next));
        for (const alias of spec.aliases ?? []) assert.ok(text.includes(`--${alias}`), alias);
        assert.ok(text.includes(spec.doc), `${field}: ${text}`);
        const required = "required" in spec && spec.required === true;
        const fallback = `Default: ${defaultText(spec) ?? "none"}.`;
        assert.ok(text.includes(required ? "Required." : fallback), `${field}: ${text}`);
        if (spec.type !== "flag") assert.ok(text.includes(allowedText(spec)), `${field}: ${text}`);
      }
      assert.deepEqual(await run("help", command.name), { code, out, err: "" });
    });
  }

  it("has no names of the code in its texts", async () => {
    const loaded = await Promise.all(ALL_COMMANDS.map((source) => source.load()));
    for (const command of loaded) {
      for (const { about, name, schema, summary } of [command, ...command.subcommands]) {
        const texts = [summary, ...about, ...Object.values(schema).map(({ doc }) => doc)];
        // No identifiers such as InvalidValue: renaming a type once changed a sentence as well.
        for (const text of texts) assert.doesNotMatch(text, /\b(?!RocksDB)\w?[a-z]{2,}[A-Z]/, name);
      }
    }
  });

  it("lists the commands and every exit code", async () => {
    for (const argv of [[], ["help"], ["--help"], ["-h"]]) {
      const { code, out } = await run(...argv);
      assert.equal(code, 0);
      for (const command of COMMANDS) assert.ok(out.includes(command.summary));
      for (const exit of Object.values(EXIT_CODES)) {
        assert.ok(out.includes(`${exit.code}  ${exit.doc}`));
      }
    }
  });
});

describe("caucus", () => {
  it("S0-26, S1-29: reads the level of logs from RUST_LOG, unless it is more than a level", async () => {
    const levelOf = async (environment: Environment): Promise<string> => {
      let level = "";
      const probe = defineCommand({
        name: "probe",
        summary: "",
        about: [],
        schema: LOG_SCHEMA,
        run: async ({ logLevel }) => {
          level = logLevel;
          return "ok";
        },
      });
      const sink = { write: () => true };
      const stdin = () => assert.fail("nobody reads");
      await runCaucus(["probe"], [sourceOf(probe)], {
        stdout: sink,
        stderr: sink,
        stdin,
        environment,
      });
      return level;
    };
    assert.equal(await levelOf({ RUST_LOG: "debug" }), "debug");
    assert.equal(await levelOf({ RUST_LOG: "debug", CAUCUS_LOG: "warn" }), "warn");
    assert.equal(await levelOf({ RUST_LOG: "info,hyper=debug" }), "info");
    assert.equal(await levelOf({}), "info");
  });

  it("S0-20: prints its version, also after a command", async () => {
    assert.equal((await run("node", "-V")).out, (await run("--version")).out);
    assert.match((await run("node", "-h")).out, /-V, --version/);
  });

  it("prints its version", async () => {
    const { code, out } = await run("--version");
    assert.equal(code, 0);
    assert.match(out, /^\d+\.\d+\.\d+\n$/);
  });

  it("suggests a command, with the exit code of usage", async () => {
    assert.deepEqual(await run("dmeo"), {
      code: 2,
      out: "",
      err: 'caucus: unknown command "dmeo"; did you mean demo?\n',
    });
    assert.match((await run("frobnicate")).err, /caucus help lists them/);
    assert.equal(
      (await run("help", "nod")).err,
      'caucus: unknown command "nod"; did you mean node?\n',
    );
  });

  it("says bad input in one line, with the exit code of usage", async () => {
    const ran = await run("node", "--id", "1", "--storage", "sqlite");
    assert.equal(ran.code, 2);
    assert.equal(
      ran.err,
      'caucus: --storage must be one of auto, rocksdb, lmdb, memory, not "sqlite"\n',
    );
    const contradiction = await run("node", "--id", "1", "--bootstrap", "--join", "a:1");
    assert.equal(contradiction.code, 2);
  });
});

describe("caucus node with a configuration file", () => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-test-"));
  const file = join(directory, "node1.toml");
  after(() => rmSync(directory, { recursive: true }));

  it("S3-33: refuses a single node that joins, whichever source says which", async () => {
    writeFileSync(file, 'node_id = 1\nsingle = true\njoin = ["a:1"]\n');
    const ran = await run("node", "--conf", file);
    assert.equal(ran.code, EXIT_CODES.usage.code);
    assert.ok(
      ran.err.startsWith(
        "caucus: 'single' mode cannot be used together with 'join' configuration: ",
      ),
    );
    writeFileSync(file, "node_id = 1\nsingle = true\n");
    assert.match(
      (await run("node", "--config", file, "--join", "a:1")).err,
      /'single' mode cannot/,
    );
  });

  it("says file, line, key, value and what is allowed in one line", async () => {
    writeFileSync(file, "node_id = 1\nmax_open_files = 0\n");
    assert.deepEqual(await run("node", "--conf", file), {
      code: EXIT_CODES.usage.code,
      out: "",
      err: `caucus: Failed to parse config file '${file}': line 2: max_open_files must be an integer from 1 to 1000000 files, not "0"\n`,
    });
  });

  it("S3-16, S3-34: says how to name a file when there is none", async () => {
    const usage =
      "Usage: caucus node --conf <config-file>\nExample: caucus node --conf conf/node1.toml\n";
    const missing = join(directory, "missing.toml");
    assert.deepEqual(await run("node", "--conf", missing), {
      code: EXIT_CODES.usage.code,
      out: "",
      err: `caucus: Failed to read config file '${missing}': it does not exist\n${usage}`,
    });
    assert.equal((await run("node", "--conf")).err, `caucus: --conf needs a value\n${usage}`);
    assert.match(
      (await run("node", "--conf=")).err,
      /^caucus: --conf must be an absolute path.*, not ""/,
    );
    const twice = await run("node", "--conf", file, "--conf", file);
    assert.match(twice.err, /--conf must be set only once, not 2 times/);
    assert.match((await run("status", "--conf", file)).err, /^caucus: unknown option --conf/);
  });

  it("refuses an unknown variable, and still says help", async () => {
    const environment = { CAUCUS_LISTN: "a:1" };
    const ran = await runIn(environment, "node");
    assert.equal(ran.code, EXIT_CODES.usage.code);
    assert.match(ran.err, /unknown environment variable CAUCUS_LISTN; did you mean CAUCUS_LISTEN/);
    assert.equal((await runIn(environment, "node", "--help")).code, 0);
    const missing = join(directory, "missing.toml");
    assert.match((await runIn({ CAUCUS_CONF: missing }, "node")).err, /Failed to read config file/);
  });
});

describe("caucus with what can't be", () => {
  it("refuses flags that need --id, and services that do not exist, in one line", async () => {
    for (const [argv, says] of [
      [["--join", "a:1"], /--join needs --id N/],
      [["--bootstrap"], /--bootstrap needs --id N/],
      [["--rpc-addr", "127.0.0.1:1"], /--rpc-addr needs --id N/],
      [["--data-dir", "x"], /--data-dir needs --id N/],
      [["--service", "api_gateway", "--shard", "1"], /api_gateway has no shards/],
      [["--listen", "0.0.0.0:10001"], /add --public-addr/],
      [["--demo", "--id", "1"], /--demo can't be used with --id/],
      [["--demo", "--seed", "a:1"], /--demo can't be used with --seed/],
      [["--demo", "--listen", "127.0.0.1:65535"], /must leave room for 5 ports/],
    ] as const) {
      const ran = await run("node", ...argv);
      assert.equal(ran.code, EXIT_CODES.usage.code, argv.join(" "));
      assert.match(ran.err, says);
      assert.match(ran.err, /^caucus: [^\n]+\n$/);
    }
  });

  it("says which node did not answer to status, with the exit code of unavailable", async () => {
    const [port] = await freePorts(1);
    const ran = await run("status", "--endpoint", `127.0.0.1:${port}`);
    assert.equal(ran.code, EXIT_CODES.unavailable.code);
    const reason = `http://127.0.0.1:${port} can't be reached (ECONNREFUSED)`;
    assert.equal(ran.err, `caucus: no node answered: ${reason}\n`);
  });

  it("names --endpoint when none of the default nodes can serve, and keeps the outcome", async () => {
    const schema = CLIENT_SCHEMA;
    const thrown = [
      new ExitError("unavailable", "nobody there"),
      new CaucusError("no_leader", "nobody leads", { outcome: "not_applied" }),
    ];
    const commands = thrown.map((error, index) =>
      defineCommand({
        ...{ name: `ask${index}`, summary: "", about: [], schema },
        run: () => Promise.reject(error),
      }),
    );
    const asks = async (...argv: readonly string[]): Promise<string> => {
      let err = "";
      const stderr = { write: (text: string) => (err += text) };
      const stdin = (): never => assert.fail("nobody reads");
      await runCaucus(argv, commands.map(sourceOf), {
        stdout: { write: () => {} },
        stderr,
        stdin,
        environment: {},
      });
      return err;
    };
    const hint = "; these are the default addresses, and --endpoint HOST:PORT sets others";
    assert.equal(await asks("ask0"), `caucus: nobody there${hint}\n`);
    assert.equal(await asks("ask1"), `caucus: nobody leads${hint} (nothing was changed)\n`);
    assert.equal(await asks("ask0", "--endpoint", "127.0.0.1:1"), "caucus: nobody there\n");
    // The demo tells the user to kill one of its three nodes, so the client must know all of them.
    for (const port of [10_001, 10_002, 10_003]) {
      assert.ok(DEFAULT_ENDPOINTS.includes(`http://127.0.0.1:${port}`));
    }
  });
});
