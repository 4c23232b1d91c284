/** nginx finds services by DNS, with the settings that it would have for Consul. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { needs, routesTo, run, start, temporaryFolder } from "@caucus/e2e/testing";

test("nginx follows the checks, and dig agrees", needs("nginx", "dig"), async (t) => {
  const [dns, front = 0, port] = await freePorts(3);
  await using folder = await temporaryFolder();
  await using cluster = await RegistryCluster.start({ flags: ["--dns-addr", `127.0.0.1:${dns}`] });
  const broken = new Set<string>();
  for (const address of ["127.0.0.1", "127.0.0.2"]) {
    const server = createServer(({ url }, answer) => {
      answer.writeHead(url === "/health" && broken.has(address) ? 503 : 200).end(address);
    });
    t.after(() => server.close().closeAllConnections());
    await once(server.listen(port, address), "listening");
    const body = JSON.stringify({
      address,
      port,
      checks: [{ http: `http://${address}:${port}/health`, interval_ms: 200 }],
    });
    const url = `http://${cluster.members.node(1).apiAddress}/api/services/web/instances/${address}`;
    await eventually(
      "it is registered",
      async () =>
        (await fetch(url, { method: "PUT", body, headers: { "content-type": "application/json" } }))
          .ok,
    );
  }
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  );
  await writeFile(
    join(folder.path, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${paths.join(" ")} server {
      listen 127.0.0.1:${front};
      resolver 127.0.0.1:${dns} valid=1s;
      location / { set $web web.service.consul; proxy_pass http://$web:${port}; }
    } }`,
  );
  await using _nginx = start("nginx", "-e", "stderr", "-p", folder.path, "-c", "nginx.conf");
  const dig = (...more: string[]) =>
    run("dig", "@127.0.0.1", "-p", `${dns}`, "web.service.consul", ...more);
  await routesTo(front, "127.0.0.1", "127.0.0.2");
  broken.add("127.0.0.1");
  await routesTo(front, "127.0.0.2");
  assert.equal(await dig("+short", "+tcp", "SRV"), `1 1 ${port} 7f000002.addr.dc1.consul.\n`);
  assert.match(
    await dig("SRV"),
    /flags: qr aa rd;.*ANSWER: 1.*^7f000002\.addr\.dc1\.consul\.\s+0\s+IN\s+A\s+127\.0\.0\.2$/ms,
  );
  broken.clear();
  await routesTo(front, "127.0.0.1", "127.0.0.2");
});
