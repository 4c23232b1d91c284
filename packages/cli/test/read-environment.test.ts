import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type AnySchema,
  type Environment,
  levelOfRustLog,
  mergeLayers,
  readEnvironment,
  type SettingsResult,
  unknownVariables,
  variableNames,
  withoutOwnVariables,
} from "@caucus/cli-base";
import { NODE_SCHEMA, type NodeFlags } from "@caucus/daemon/options";
import { STATUS_SCHEMA } from "../src/commands/cluster/status-command.ts";

function read(environment: Environment): SettingsResult<NodeFlags> {
  const result = readEnvironment(NODE_SCHEMA as AnySchema, environment);
  return result.kind === "error" ? result : mergeLayers(NODE_SCHEMA, [result.layer]);
}

function valuesOf(environment: Environment): NodeFlags {
  const result = read(environment);
  assert.ok(result.kind === "settings", result.kind === "error" ? result.message : "");
  return result.values;
}

function messageOf(environment: Environment): string {
  const result = read(environment);
  assert.ok(result.kind === "error", "it was taken");
  return result.message;
}

function unknownIn(environment: Environment): string | undefined {
  const schemas = [NODE_SCHEMA as AnySchema, STATUS_SCHEMA as AnySchema];
  return unknownVariables(
    variableNames(schemas.map((schema) => ({ schema }))),
    environment,
    NODE_SCHEMA as AnySchema,
  )[0]?.message;
}

const OF_NODE = variableNames([{ schema: NODE_SCHEMA as AnySchema }]);

describe("the environment", () => {
  it("S1-28: says every option under its name and its aliases; empty is not set", () => {
    const values = valuesOf({
      CAUCUS_ID: "3",
      CAUCUS_HTTP_ADDR: "127.0.0.1:1",
      CAUCUS_JOIN: "a:1,b:2",
      CAUCUS_BOOTSTRAP: "false",
      CAUCUS_DIALECTS: "none",
      CAUCUS_DATA_DIR: "",
    });
    assert.equal(values.id, 3);
    assert.equal(values.apiAddr, "127.0.0.1:1");
    assert.deepEqual(values.join, ["a:1", "b:2"]);
    assert.deepEqual(values.dialects, []);
    assert.equal(values.dataDir, undefined);
  });

  it("names the variable, its value and what is allowed", () => {
    assert.match(
      messageOf({ CAUCUS_ID: "one" }),
      /^CAUCUS_ID must be a positive integer, not "one"$/,
    );
    assert.match(messageOf({ CAUCUS_LISTEN: "9" }), /^CAUCUS_LISTEN must be host:port.*, not "9"$/);
    assert.match(
      messageOf({ CAUCUS_SINGLE: "yes" }),
      /^CAUCUS_SINGLE must be true or false, not "yes"$/,
    );
    assert.equal(
      messageOf({ CAUCUS_API_ADDR: "a:1", CAUCUS_HTTP_ADDR: "a:1" }),
      "CAUCUS_API_ADDR and CAUCUS_HTTP_ADDR set the same option; remove one of them",
    );
    assert.match(
      messageOf({ CAUCUS_LOG: "info", CAUCUS_LOG_LEVEL: "info" }),
      /set the same option/,
    );
  });

  it("refuses a near miss of a name, and suggests the nearest", () => {
    assert.equal(
      unknownIn({ CAUCUS_DATADIR: "x" }),
      "unknown environment variable CAUCUS_DATADIR; did you mean CAUCUS_DATA_DIR?",
    );
    for (const name of ["CAUCUS_ENDPOINTS", "CAUCUS_SECERT_FILE", "CAUCUS_data_dir"]) {
      assert.match(unknownIn({ [name]: "x" }) ?? "", /did you mean/, name);
    }
    assert.match(
      unknownIn({ CAUCUS_NODE_ID: "1" }) ?? "",
      /refused: .*CAUCUS_ID for the node id, and CAUCUS_NODE_NAME/,
    );
    assert.match(unknownIn({ CAUCUS_EXIT_WITH_PARENT: "true" }) ?? "", /only as a flag/);
    // A variable of another command, one of the system, and an empty one.
    assert.equal(
      unknownIn({ CAUCUS_ENDPOINT: "a:1", PATH: "/bin", CAUCUS_NOTHING: "" }),
      undefined,
    );
  });

  it("only warns of a variable that resembles none of ours", () => {
    for (const name of ["VERSION", "HOME", "UID", "IP", "IMAGE", "URL", "HOST", "NAME", "NODES"]) {
      const found = unknownVariables(OF_NODE, { [`CAUCUS_${name}`]: "1" });
      assert.deepEqual(
        found.map(({ kind }) => kind),
        ["warning"],
        name,
      );
    }
  });

  it("is handed to a child without what is ours", () => {
    assert.deepEqual(withoutOwnVariables({ CAUCUS_ID: "1", CAUCUS_X: "", PATH: "/bin" }), {
      PATH: "/bin",
    });
  });

  it("leaves alone what Kubernetes sets for a service that is named caucus", () => {
    for (const name of [
      ...["CAUCUS_SERVICE_HOST", "CAUCUS_SERVICE_PORT", "CAUCUS_SERVICE_PORT_HTTP", "CAUCUS_PORT"],
      ...["CAUCUS_PORT_7001_TCP", "CAUCUS_PORT_7001_TCP_ADDR", "CAUCUS_HEADLESS_SERVICE_HOST"],
    ]) {
      assert.equal(unknownIn({ [name]: "tcp://10.0.0.1:7001" }), undefined, name);
    }
  });
});

describe("RUST_LOG", () => {
  it("S0-26, S1-29: takes the level for everything from RUST_LOG, and never dies of the rest", () => {
    for (const [filter, level] of [
      ["debug", "debug"],
      ["info,foo=debug", "info"],
      ["hyper=warn, DEBUG ,tower::x=off", "debug"],
      ["info,warn", "warn"],
      ["trace", "debug"],
      ["off", "silent"],
      ["foo=debug", undefined],
      ["foo", undefined],
      ["", undefined],
      ["=,,[span{field}]=/re", undefined],
    ] as const) {
      assert.equal(levelOfRustLog(filter), level, filter);
    }
    assert.equal(valuesOf({ RUST_LOG: "debug", CAUCUS_LOG: "warn" }).logLevel, "warn");
    assert.equal(valuesOf({ RUST_LOG: "foo=debug" }).logLevel, "info");
    assert.match(
      messageOf({ CAUCUS_LOG: "info,foo=debug" }),
      /^CAUCUS_LOG must be one of debug, info, .* not "info,foo=debug"$/,
    );
  });
});
