import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { run, textOf } from "../testing/programs.ts";
import { call, withPrograms } from "./stage.ts";

/** resolv.conf can name no port. This address is not 127.0.0.1, so no other test's program asks it. */
const RESOLVER = "127.0.53.1";

test(
  "through dnsmasq with the guide's line, getent resolves an instance whose address is another service",
  withPrograms(["dnsmasq", "getent", "unshare", "mount"], async (stage) => {
    const { dnsPort, http } = await stage.startCaucus();
    for (const [Name, Address] of [
      ["pg", "192.0.2.50"],
      ["main-db", "pg.service.consul"],
    ]) {
      await call(`PUT ${http}/v1/agent/service/register`, { Name, Address, Port: 5_432 });
    }
    const [line] = /server=\/consul\/[\d.]+#8600/.exec(textOf("docs/guides/services.md")) ?? [];
    assert.ok(line !== undefined, "the guide has a line for dnsmasq");
    stage.start("dnsmasq", [
      `--conf-file=${await stage.write("dnsmasq.conf", line.replace("8600", `${dnsPort}`))}`,
      `--listen-address=${RESOLVER}`,
      ...["--bind-interfaces", "--no-daemon", "--no-resolv", "--no-hosts", "--log-queries"],
    ]);
    const resolvConf = await stage.write("resolv.conf", `nameserver ${RESOLVER}\n`);
    const script = 'mount --bind "$0" /etc/resolv.conf && getent -s dns hosts "$1"';
    for (const service of ["pg", "main-db"]) {
      await eventually(`${service} resolves`, async () =>
        assert.match(
          await run(
            "unshare",
            "--mount",
            "sh",
            "-c",
            script,
            resolvConf,
            `${service}.service.consul`,
          ),
          new RegExp(`^192\\.0\\.2\\.50 .*${service}\\.service\\.consul`),
        ),
      );
    }
  }),
);
