/** A secured member and an agent whose memory is nearly full, and stays so. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { MEMORY_MB_MIN } from "@caucus/base";
import { eventually, needs } from "@caucus/base/testing";
import { ask, CAUCUS_BIN, metric, scratchFolder } from "@caucus/cli/testing";
import { Mix, WAYS } from "../src/memory/loads.ts";
import { withStage } from "../src/memory/stage.ts";
import { type Client, GrpcClient, Refusal } from "../src/memory/ways.ts";
import { drain } from "../src/slow/downloads.ts";
import { GrpcDriver } from "../src/wide/drivers/grpc-driver.ts";
import { Draw } from "../src/wide/input.ts";

const VALUE = Buffer.alloc(400_000, "v");
const WITH_BALLAST = `globalThis.ballast = Buffer.alloc(4e8, 1); await import("${pathToFileURL(CAUCUS_BIN)}");`;
const OPTIONS = { memoryMb: MEMORY_MB_MIN.member, hasSecret: true, storage: "auto" };

test(
  "H260, H261: every API serves its clients in turn, and only a further stream is refused",
  needs("/proc", "127.0.0.2"),
  async (t) => {
    const program = join(scratchFolder(t), "caucus.mjs");
    await writeFile(program, WITH_BALLAST);
    await withStage({ ...OPTIONS, program }, async ({ cluster, endpoint, member, ports }) => {
      const keeper = new GrpcDriver(endpoint);
      t.after(() => keeper.close());
      await eventually(
        "it is full",
        async () => (await metric(member, "caucus_memory_share")) === 0,
      );
      const mix = new Mix(ports, new Draw("full"), await keeper.revision(), 0);
      const everybody = async (
        call: (client: Client, at: number) => Promise<Readable>,
        bytesMin = 0,
      ): Promise<void> => {
        const served = async (client: Client, at: number): Promise<void> =>
          assert.ok((await drain(await call(client, at))) >= bytesMin);
        await Promise.all(
          Array.from({ length: 18 }, (_, at) => mix.once(served, at % WAYS.length, at)),
        );
        assert.deepEqual([...mix.refusals, ...mix.failures], []);
      };
      await everybody((client, at) => client.put(`k/${10 + at}/v`, VALUE));
      await everybody((client, at) => client.get(`k/${10 + at}/v`), VALUE.length);
      await everybody((client, at) => client.transact(`k/${10 + at}/`), VALUE.length);
      await everybody((client, at) => client.list("k/", at % 2 === 0), 18 * VALUE.length);
      await everybody(async (client, at) => {
        const events = await client.watch(`k/${10 + at}/`, 1);
        let bytes = 0;
        for await (const chunk of events) {
          bytes += chunk.length;
          if (bytes > VALUE.length / 2) return Readable.from([]);
        }
        return assert.fail("a watch has ended without its event");
      });
      const joiner = await cluster.members.add({ label: 2, flags: ["--join", member.rpcAddress] });
      await joiner.start();
      await eventually("a join", async () => (await ask(joiner, "/readyz")).status === 200);
      assert.ok((await keeper.backup()) > 0);
      await everybody((client, at) => client.remove(`k/${10 + at}/`));

      // The agent's own waits would come and go.
      await cluster.agents[0]?.kill();
      const watcher = new GrpcClient(ports.etcd, "127.0.0.1");
      t.after(() => watcher.close());
      const revision = await keeper.revision();
      let opened = 0;
      await eventually("all places are taken", async () => {
        const streams = Array.from({ length: 200 }, () => watcher.watch("idle/", revision));
        opened += (await Promise.allSettled(streams)).filter((each) => "value" in each).length;
        return opened >= 128;
      });
      assert.equal(opened, 128);
      for (const [to, WayClient] of WAYS.filter(([to]) => to !== "agent")) {
        const client = new WayClient(ports[to], "127.0.0.1");
        await assert.rejects(
          client.watch("idle/", revision).finally(() => client.close()),
          (error: Error) =>
            error instanceof Refusal && /128 streams and waiting/.test(error.message),
          WayClient.name,
        );
      }
      await keeper.put({ key: "small", value: "1" });
      await keeper.renew(await keeper.grant());
    });
  },
);
