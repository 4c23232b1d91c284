/** Clients behind nginx: with its defaults, with gzip, and with the lines of the documentation. */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, installed, needs } from "@caucus/base/testing";
import { startProgram, withCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { withPage } from "./browser-page.ts";

const { skip } = needs("nginx", "chromium");

const page = await readFile(new URL("../../docs/reference/hosting.md", import.meta.url), "utf8");
const DOCUMENTED = /```nginx\n(.*?)```/s.exec(page)?.[1] ?? "";
const DEFAULTS = "location / { proxy_pass http://127.0.0.1:10001; }";
const GZIP = "gzip on; gzip_types *; gzip_min_length 1;";

async function withProxy(lines: string, body: (endpoint: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "caucus-nginx-"));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const http = `http { access_log off; ${paths.join("")} server { listen ${address}; ${lines} } }`;
  await writeFile(
    join(folder, "conf"),
    `daemon off; master_process off; pid pid; events {} ${http}`,
  );
  await using _nginx = startProgram(installed("nginx") ?? "", [
    "-p",
    folder,
    "-c",
    "conf",
    "-e",
    "stderr",
  ]);
  try {
    await eventually("nginx", async () => (await fetch(`http://${address}/livez`)).ok);
    await body(`http://${address}`);
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Also runs in the page. */
async function lockAndWatch(client: Client): Promise<string | undefined> {
  await Promise.all(
    [1, 2].map(() => client.lock("a/b", (lock) => client.write("key", "old", { lock }))),
  );
  const watch = client.watch("key");
  await watch.start;
  await client.write("key", "new");
  for await (const { value } of watch) return value;
  return undefined;
}

for (const [name, lines] of Object.entries({
  defaults: DEFAULTS,
  gzip: GZIP + DEFAULTS,
  documented: GZIP + DOCUMENTED,
})) {
  test(`behind nginx, ${name}: Server-Sent Events, ETags and WebSockets`, { skip }, () =>
    withPage(({ library, origin }) =>
      withCluster({ size: 1, flags: ["--cors-origins", origin] }, (cluster) =>
        withProxy(
          lines.replace("127.0.0.1:10001", cluster.node(1).apiAddress),
          async (endpoint) => {
            const options = { endpoints: [endpoint] };
            assert.equal(await lockAndWatch(createClient(options)), "new");
            const events = (
              await fetch(`${endpoint}/api/watch`, { signal: AbortSignal.timeout(5_000) })
            ).body?.getReader();
            assert.match(Buffer.from((await events?.read())?.value).toString(), /^retry: /);
            await events?.cancel();
            const url = `${endpoint}/api/kv/key`;
            const etag = (await fetch(url)).headers.get("etag") ?? "";
            assert.equal((await fetch(url, { headers: { "if-none-match": etag } })).status, 304);
            const put = async (): Promise<number> =>
              (await fetch(url, { method: "PUT", headers: { "if-match": etag } })).status;
            assert.deepEqual([await put(), await put()], [200, 412], etag);
            const client = await library.evaluateHandle(
              (caucus, given) => caucus.createClient(given),
              options,
            );
            if (name === "documented") assert.equal(await client.evaluate(lockAndWatch), "new");
            else await assert.rejects(client.evaluate(lockAndWatch), /WebSocket/);
          },
        ),
      ),
    ),
  );
}
