import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "@caucus/cli/testing";
import { ExampleProject, examplesOf } from "../src/examples.ts";
import { ROOT } from "../src/releases.ts";

export function testExamples(version: string, what: "compile" | "compile and run"): void {
  test(`the README examples of ${version} ${what}`, async (t) => {
    const project = new ExampleProject(version, ROOT);
    t.after(() => project.remove());
    assert.equal(await project.compile(), "");
    if (what === "compile") return;
    for (const name of [...examplesOf(version).keys()].filter((one) => one !== "client")) {
      await t.test(name, () => project.run(name));
    }
    await t.test("client", () => runClient(project, version));
  });
}

/** The example of 0.1.0 also adds a fourth node, and makes the second one lead. */
async function runClient(project: ExampleProject, version: string): Promise<void> {
  const isAdministering = version === "0.1.0";
  const flags = ["--storage", "memory", "--gossip-look-ms", "0"];
  await withCluster({ size: isAdministering ? 3 : 1, ports: "shared", flags }, async (cluster) => {
    if (isAdministering) await (await cluster.add({ label: 4, flags: [] })).start();
    const ports = cluster.nodes.map(({ apiAddress }) => Number(apiAddress.split(":")[1]));
    await project.run("client", ports);
  });
}
