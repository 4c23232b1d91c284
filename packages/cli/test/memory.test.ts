import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { MEMORY_MB_MIN } from "@caucus/base";
import { EXIT_CODES } from "@caucus/cli-base";
import { startCluster, startNode } from "../src/index.ts";
import { runCommand } from "../testing/run-command.ts";

const { agent: AGENT_MB, member: MEMBER_MB } = MEMORY_MB_MIN;

test("H219: a member and an agent name their least sums, and serve the largest body", async () => {
  const lines: string[] = [];
  const onLog = (line: string): void => void lines.push(line);
  await using cluster = await startCluster({ size: 1, memoryMb: MEMBER_MB, onLog });
  const member = await cluster.leader();
  const seed = [`${member.host}:${member.port}`];
  await using agent = await startNode({ seed, memoryMb: AGENT_MB, onLog });
  await agent.ready();
  // JSON needs six bytes for each of these.
  const value = "\u0001".repeat(1.5 * 2 ** 20);
  for (const [node, sumMb] of [
    [member, MEMBER_MB],
    [agent, AGENT_MB],
  ] as const) {
    await node.client.write(`${sumMb}`, value);
    assert.ok((await (await fetch(`${node.endpoint}/v1/kv/${sumMb}?raw`)).text()) === value);
    assert.match(lines.join("\n"), new RegExp(`"memoryMb":${sumMb},.*listening on`));
    const metrics = await fetch(`${node.endpoint}/metrics`, { headers: { accept: "text/plain" } });
    assert.ok((await metrics.text()).includes(`\ncaucus_memory_limit_bytes ${sumMb}000000\n`));
  }
});

test("a file gives the sum, and one that is too small is refused with the least", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "caucus-test-"));
  t.after(() => rm(folder, { recursive: true }));
  const file = join(folder, "n.toml");
  await writeFile(file, `memory_mb = ${AGENT_MB}\n`);
  const { out } = await runCommand(["config", "show", "--conf", file]);
  assert.match(out, /\nuncommitted_bytes_max +16777216 +derived\n/);
  for (const command of [["config", "show"], ["node"]]) {
    const { code, err } = await runCommand([...command, "--conf", file, "--id=1"]);
    assert.equal(code, EXIT_CODES.usage.code);
    assert.match(
      err,
      new RegExp(`at least ${MEMBER_MB} for a member, not ${AGENT_MB}.*n.toml:1`, "s"),
    );
  }
});
