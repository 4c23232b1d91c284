import assert from "node:assert/strict";
import { test } from "node:test";
import { refuseGuessedVariables } from "./guessed-variables.ts";

const DEFAULT = { endpoint: { kind: "default" } } as const;

test("a variable that names another node than the defaults stops a command", () => {
  for (const [name, text] of [
    ["CAUCUS_HTTP_ADDR", "10.0.0.1:10001"],
    ["CAUCUS_ADDR", "https://caucus.example:10001/"],
    ["CAUCUS_URL", "http://127.0.0.1:10000"],
    ["CAUCUS_URL", "http://localhost"],
    ["CAUCUS_HOST", "db1"],
    ["CAUCUS_SERVERS", "db1:10001,db2:10001"],
    ["CAUCUS_LISTEN", "127.0.0.1:8500"],
  ] as const) {
    const message = new RegExp(`^ExitError: ${name} does not choose.*CAUCUS_ENDPOINT`);
    assert.throws(() => refuseGuessedVariables(DEFAULT, { [name]: text }), message);
    const flag = { kind: "flag", name: "--flag" } as const;
    refuseGuessedVariables({ endpoint: flag }, { [name]: text });
    refuseGuessedVariables({ ...DEFAULT, dataDir: flag }, { [name]: text });
  }
  refuseGuessedVariables(DEFAULT, {
    CAUCUS_ADDR: "",
    CAUCUS_HTTP_ADDR: "localhost:10001",
    CAUCUS_LISTEN: "[::]:10000",
    CAUCUS_DOWNLOAD_URL: "https://caucus.example/",
  });
});

test("a variable that names the default node, or no node, stops nothing", () => {
  for (const environment of [
    { CAUCUS_HOST: "localhost" },
    { CAUCUS_HOST: "127.0.0.1", CAUCUS_PORT: "10001" },
    { CAUCUS_URL: "http://localhost:10001/api/" },
    { CAUCUS_SERVERS: "127.0.0.1:10001, 127.0.0.1:10002,127.0.0.1:10003" },
    { CAUCUS_SERVERS: "3" },
    { CAUCUS_SERVER: "true" },
  ])
    refuseGuessedVariables(DEFAULT, environment);
  const elsewhere = { CAUCUS_HOST: "localhost", CAUCUS_PORT: "12001" };
  assert.throws(() => refuseGuessedVariables(DEFAULT, elsewhere), /CAUCUS_HOST/);
});
