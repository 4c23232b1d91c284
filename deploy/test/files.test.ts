import assert from "node:assert/strict";
import { test } from "node:test";
import { REPOSITORY, start, textOf } from "@caucus/e2e/testing";
import { FILES } from "../src/files.ts";
import { ALERTS } from "../src/grafana/alerts.ts";

test("the generated files are current", () => {
  for (const [path, text] of FILES) assert.ok(textOf(path) === text, `npm run fix writes ${path}`);
});

test("no example of a proxy cuts the longest blocking query of Consul's API", () => {
  const longestSeconds = 600 * (1 + 1 / 16);
  const examples = ["deploy/balancers/haproxy.cfg", "deploy/balancers/nginx.conf"];
  for (const path of [...examples, "docs/reference/hosting.md"]) {
    const pattern = /(?:timeout (?:client|server)|proxy_(?:read_)?timeout) (\d+)([sm])/g;
    const seconds = [...textOf(path).matchAll(pattern)].map(
      ([, count, unit]) => Number(count) * (unit === "m" ? 60 : 1),
    );
    assert.ok(seconds.length > 0 && Math.min(...seconds) > longestSeconds, path);
  }
});

test("the image follows the current Node.js 26", () => {
  assert.match(textOf("Dockerfile"), /docker build --pull.*^ARG BASE=\S+\/node:26-/ms);
});

test("systemd does not restart a node whose configuration is wrong", async () => {
  const unit = textOf("deploy/systemd/caucus.service");
  const codes = /^RestartPreventExitStatus=(.*)$/m.exec(unit)?.[1]?.split(" ");
  await using node = start("node", `${REPOSITORY}/packages/cli/bin/caucus.js`, "node", "--id=none");
  assert.ok(codes?.includes(String((await node.ended).code)));
});

test("the agents' unit is confined and restarted like that of members", () => {
  const [member, agent] = ["caucus", "caucus-agent"].map(
    (name) => textOf(`deploy/systemd/${name}.service`).split("SyslogLevel")[1],
  );
  assert.match(member ?? "", /^RestrictAddressFamilies=.*AF_NETLINK/m);
  assert.equal(agent, member);
});

test("each alert has an entry in the runbook, and a test in which it fires", () => {
  const names = ALERTS.map(({ name }) => name);
  const entries = textOf("docs/operating/runbook.md")
    .split(/\n## (?=Caucus)/)
    .slice(1);
  assert.deepEqual(
    entries.map((entry) => entry.split("\n")[0]),
    names,
  );
  for (const entry of entries) assert.match(entry, /\*\*Look at\*\*.+\*\*Do:\*\*/s);
  const tested = textOf("deploy/test/alerts.long.test.ts").match(/(?<=")Caucus\w+/g);
  assert.deepEqual(new Set(tested), new Set(names));
});
