import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, freePorts, installed } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { requestHttps } from "@caucus/security/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { makeCertificates, startAsPrinted } from "../../etcd/real-etcd.ts";
import { shell } from "../example.ts";
import { stop, withPrograms } from "../stage.ts";
import { AS_ROOT, ROOT_TOKEN, startConsul, WITH_ACLS } from "./consul-stage.ts";

const RULES = `key_prefix "" { policy = "read" } node_prefix "" { policy = "read" }
  service_prefix "" { policy = "read" } service "vault" { policy = "deny" } node "c" { policy = "deny" }`;
const SERVICES = { a: "web", b: "vault", c: "db" };

/** What clients get with a certificate, with one that has no name, with only a token, and with nothing; then DNS. */
function answersAt(folder: string, https: string, dns: string): Promise<unknown[]> {
  const read = (name: string): Buffer => readFileSync(`${folder}/${name}`);
  const certified = ["app", "nameless"].map((name) => ({
    cert: read(`${name}.crt`),
    key: read(`${name}.key`),
  }));
  const resolver = new Resolver();
  resolver.setServers([dns]);
  return Promise.all([
    ...[...certified, { headers: AS_ROOT }, {}].map((client) =>
      requestHttps(`https://${https}/v1/kv/a`, { ca: read("ca.crt"), ...client }).then(
        ({ status }) => status === 200,
        () => false,
      ),
    ),
    ...["web.service", "vault.service", "db.service", "b.node", "c.node"].map((name) =>
      resolver.resolve4(`${name}.consul`).then(String, ({ code }) => code),
    ),
  ]);
}

test(
  "N182: the copy of a Consul with verify_incoming_https serves and refuses the same clients, also by DNS",
  withPrograms(["consul", "openssl"], async (stage) => {
    const at = stage.folder;
    await makeCertificates(at, { app: ["/CN=app"], nameless: ["/O=shop"] });
    const [https, dns] = await freePorts(2);
    const { address, running } = await startConsul(stage, {
      ...WITH_ACLS,
      ports: { https, dns },
      verify_incoming_https: true,
      ca_file: `${at}/ca.crt`,
      cert_file: `${at}/server.crt`,
      key_file: `${at}/server.key`,
      dns_config: { only_passing: true },
      http_config: { allow_write_http_from: ["127.0.0.0/8"], block_endpoints: ["/v1/event"] },
    });
    const root = new ConsulApi({ apiAddress: address }, AS_ROOT);
    await root.ok("PUT acl/policy", { Name: "some", Rules: RULES });
    await root.ok("PUT acl/token/00000000-0000-0000-0000-000000000002", {
      Policies: [{ Name: "some" }],
    });
    await root.ok("PUT kv/a", "1");
    for (const [Node, Service] of Object.entries(SERVICES))
      await root.ok("PUT catalog/register", { Node, Address: "127.0.0.9", Service: { Service } });
    const expected = [
      true,
      true,
      false,
      false,
      "127.0.0.9",
      "ENOTFOUND",
      "ENOTFOUND",
      "127.0.0.9",
      "ENOTFOUND",
    ];
    assert.deepEqual(await answersAt(at, `127.0.0.1:${https}`, `127.0.0.1:${dns}`), expected);

    // The plain port asks for no certificate, which must not hide that the other one does.
    const { out } = await runCommand(
      ["import", `--from-consul=${address}`, `--data-dir=${at}/data`],
      { environment: { CONSUL_HTTP_TOKEN: ROOT_TOKEN } },
    );
    assert.match(
      out,
      /Differs: .*only_passing.*\nDiffers: .*allow_write_http_from.*\nDiffers: .*block_endpoints/,
    );
    await stop(running);
    const withDns = out.replace(
      /^ {2}caucus node .*/m,
      `$& --dns-addr 127.0.0.1:${dns} --dns-anonymous`,
    );
    await using member = await startAsPrinted(withDns, at, "");
    await eventually("the same answers", async () =>
      assert.deepEqual(await answersAt(at, member.listen, `127.0.0.1:${dns}`), expected),
    );
  }),
);

test(
  "E19: the printed commands let in the clients of a Consul that had TLS, but no ACLs",
  withPrograms(["consul", "openssl"], async (stage) => {
    const at = stage.folder;
    await makeCertificates(at, {});
    const [https] = await freePorts(1);
    const tls = { cert_file: `${at}/server.crt`, key_file: `${at}/server.key` };
    const { address } = await startConsul(stage, { ports: { https }, ...tls });
    const { code, err, out } = await runCommand([
      "import",
      `--from-consul=${address}`,
      `--data-dir=${at}/data`,
    ]);
    assert.equal(code, 0, err);
    await using member = await startAsPrinted(out, at, "");
    const create = `auth token create setup --roles admin --endpoint ${member.listen} --secret-file ${at}/secret`;
    const token = await eventually("a token", () => shell(`npx caucus ${create}`));
    const consul = (lines: string) =>
      shell(
        `export CONSUL_HTTP_ADDR=https://${member.listen} CONSUL_CACERT=${at}/ca.crt`,
        `consul() { ${installed("consul")} "$@"; }`,
        lines,
      );
    await assert.rejects(consul("consul kv put a 1"), /403/);
    const printed = out.match(/^ +consul acl .*/gm)?.join("\n");
    await consul(`export CONSUL_HTTP_TOKEN=${token.trim()}\n${printed}`);
    await eventually("a write", () =>
      consul("consul kv put a 1 && consul services register -name=web"),
    );
  }),
);
