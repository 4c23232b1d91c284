import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";

test("caucus cluster runs secured nodes, and leader and follower store their heads when they stop", async () => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-secured-"));
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const secretFile = join(directory, "secret");
  writeFileSync(secretFile, createSecret().reveal());
  const environment = { CAUCUS_SECRET_FILE: secretFile, CAUCUS_ENDPOINT: addresses.join() };
  const run = async (line: string): Promise<string> => {
    const { code, err, out } = await runCommand(line.split(" "), { environment });
    assert.equal(code, 0, `${line}: ${out}${err}`);
    return out;
  };
  mkdirSync(join(directory, "conf"));
  for (const [index, listen] of addresses.entries()) {
    const id = index + 1;
    const paths = {
      secret_file: secretFile,
      data_dir: join(directory, `data${id}`),
      audit_file: join(directory, `audit${id}`),
    };
    const settings = { node_id: id, listen, join: addresses.toSpliced(index, 1), ...paths };
    const lines = Object.entries(settings).map(
      ([key, value]) => `${key} = ${JSON.stringify(value)}`,
    );
    writeFileSync(join(directory, "conf", `node${id}.toml`), lines.join("\n"));
  }
  const here = `--conf-dir ${join(directory, "conf")}`;
  try {
    await run(`cluster start ${here}`);
    await run(`cluster test ${here}`);
    await run("cluster policy");
    for (const id of [1, 2]) {
      await run("cluster transfer 1");
      await run(`cluster stop --node node${id} ${here}`);
      const verdict = await run(`audit verify ${join(directory, `audit${id}`)} --id ${id}`);
      assert.match(verdict, /^intact: .* up to seq (\d+); .* up to seq \1$/m);
      await run(`cluster start ${here}`);
    }
  } finally {
    await run(`cluster stop ${here}`);
    rmSync(directory, { recursive: true });
  }
});
