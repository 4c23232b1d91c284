import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, startProgram } from "@caucus/cli/testing";
import { authorityBundle, createSecret, issueCertificate } from "@caucus/security";
import { type CheckBody, ConsulApi } from "../consul/consul-api.ts";

test("V8: checks trust the authorities that the environment names, and keep to --check-networks", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "caucus-checks-"));
  await mkdir(join(folder, "certs"));
  const urls = [];
  for (const file of ["file.pem", "certs/ca.pem", "extra.pem", "unnamed.pem"]) {
    const secret = createSecret();
    await writeFile(join(folder, file), await authorityBundle([secret]));
    const request = {
      names: ["127.0.0.1"],
      usages: ["serverAuth"],
      lifetimeMs: 3_600_000,
    } as const;
    const server = createServer(await issueCertificate(secret, request), (_, answer) =>
      answer.end(),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    urls.push(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  }
  await writeFile(
    join(folder, "certs/a.pem"),
    "-----BEGIN CERTIFICATE-----\nAA\n-----END CERTIFICATE-----",
  );
  const [port] = await freePorts(1);
  const apiAddress = `127.0.0.1:${port}`;
  const flags = `node --id 1 --bootstrap --listen ${apiAddress} --check-networks ::1,127.0.0.1/32`;
  const node = startProgram(
    process.execPath,
    [CAUCUS_BIN, ...flags.split(" "), "--data-dir", join(folder, "data"), "--exit-with-parent"],
    {
      SSL_CERT_FILE: join(folder, "file.pem"),
      SSL_CERT_DIR: join(folder, "certs"),
      NODE_EXTRA_CA_CERTS: join(folder, "extra.pem"),
    },
  );
  t.after(async () => {
    node.child.kill("SIGKILL");
    await node.ended;
    await rm(folder, { recursive: true });
  });
  const api = new ConsulApi({ apiAddress });
  const Checks = [...urls, `http://127.0.0.2:${port}/`].map((HTTP) => ({ HTTP, Interval: "1m" }));
  await eventually(
    "the registration",
    async () => void (await api.register({ Name: "web", Checks })),
  );
  await eventually("all results", async () => {
    const outputs = (await api.ok<CheckBody[]>("health/checks/web")).map(({ Output }) => Output);
    assert.match(outputs.join(), /^(HTTP 200 OK,){3}[^,]*certificate.*,127.0.0.2 is outside/);
  });
  const metrics = await new ConsulApi({ apiAddress }, { accept: "text/plain" }).ask("/metrics");
  assert.match(metrics.text, /^caucus_registry_checks_overdue 0$/m);
});
