import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { type ClusterBody, runCommand, startCaucus, withCluster } from "@caucus/cli/testing";

test("H81, H83: caucus kv works through an agent, also after the death of the member that it used", async () => {
  await withCluster({ ports: "shared" }, async (cluster) => {
    const [port = 0] = await freePorts(1);
    const endpoint = `http://127.0.0.1:${port}`;
    const seeds = cluster.nodes.map(({ apiAddress }) => apiAddress).join(",");
    await using agent = startCaucus(["node", "--listen", `127.0.0.1:${port}`, "--seed", seeds]);
    await agent.saw(/listening on http/);
    const kv = async (...argv: readonly string[]): Promise<string> => {
      const { code, err, out } = await runCommand(["kv", ...argv, "--endpoint", endpoint]);
      assert.equal(code, 0, err);
      return out;
    };
    await eventually("a write through the agent", () => kv("put", "a", "before"));
    const status = await runCommand(["status", "--json", "--endpoint", endpoint]);
    assert.deepEqual(
      (JSON.parse(status.out) as { nodes: { endpoint: string }[] }).nodes.map(
        (one) => one.endpoint,
      ),
      cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`),
      "the agent's address is not shown as that of a voter",
    );
    const response = await fetch(`${endpoint}/api/cluster`);
    const used = cluster.node(((await response.json()) as ClusterBody).node.id);
    const watch = await fetch(`${endpoint}/api/watch?key=a`);
    await used.kill("SIGKILL");
    await assert.rejects(watch.text(), "the client notices that it must come back");
    assert.equal(await kv("get", "a"), "before");
    await eventually("another write", () => kv("put", "a", "after"));
    const text = new TextDecoder();
    let heard = "";
    const again = await fetch(`${endpoint}/api/watch?key=a&revision=1`);
    for await (const bytes of again.body ?? []) {
      heard += text.decode(bytes as Uint8Array);
      if (heard.includes('"value":"after"')) break;
    }
    assert.match(heard, /"value":"before".*"value":"after"/s);
  });
});
