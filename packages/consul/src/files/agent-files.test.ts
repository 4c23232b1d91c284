import assert from "node:assert/strict";
import { test } from "node:test";
import { readAgentFiles } from "./agent-files.ts";

const read = (...texts: string[]) =>
  readAgentFiles(texts.map((text, at) => ({ name: `f${at}`, text })));

test("a service is the same in HCL and in JSON", () => {
  const hcl = read(`service {
    name = "web"
    port = 80
    tags = ["a", "b",]
    meta { check = "x" }
    weights = { passing = 3, warning = 1 }
    tagged_addresses { lan { address = "192.0.2.1" port = 81 } }
    check { id = "up" http = "http://localhost/" interval = "5s" header { X-A = ["1"] } tls_skip_verify = true }
  }
  check { name = "late" service_id = "web" ttl = "1m" }`);
  const [web] = hcl.services;
  assert.deepEqual(
    [web?.meta, web?.passingWeight, web?.taggedAddresses.length],
    [[["check", "x"]], 3, 1],
  );
  assert.deepEqual(
    web?.checks.map(({ headers, id }) => [id, headers]),
    [
      ["up", [["X-A", "1"]]],
      ["late", []],
    ],
  );
  const checks = [
    {
      CheckID: "up",
      http: "http://localhost/",
      interval: "5s",
      header: { "X-A": ["1"] },
      TLSSkipVerify: true,
    },
  ];
  const service = {
    Name: "web",
    port: 80,
    tags: ["a", "b"],
    meta: [{ check: "x" }],
    weights: { passing: 3, warning: 1 },
    tagged_addresses: { lan: { address: "192.0.2.1", port: 81 } },
    checks,
  };
  assert.deepEqual(
    read(
      '{"checks": [{"name": "late", "ServiceID": "web", "ttl": "1m"}]}',
      JSON.stringify({ services: [service] }),
    ),
    hcl,
  );
});

test("each ignored setting is named, and a check that is not run is critical", () => {
  const { checks, services, warnings } = read(`server = true
    service { name = "a" token = "secret" colour = 1 connect { sidecar_service {} } check { udp = "h:1" interval = "1s" status = "passing" } }
    service { name = "proxy" kind = "connect-proxy" }
    check { name = "disk" args = ["df"] interval = "1s" }
    check { name = "lost" service_id = "other" ttl = "1s" }`);
  assert.deepEqual(
    [...services.flatMap((each) => each.checks), ...checks].map(
      ({ id, status, type }) => `${id} ${type} ${status}`,
    ),
    ["service:a manual critical", "disk manual critical"],
  );
  assert.match(
    warnings.join("\n"),
    /"server".*"connect".*"token".*udp.*"colour".*"proxy".*args.*"lost"/s,
  );
  assert.doesNotMatch(warnings.join(), /secret/);
});

test("a mistake names its file", () => {
  assert.throws(
    () => read("", 'service { name = "a" port = 70000 }'),
    /f1: the service "a": port must be/,
  );
  assert.throws(() => read("service { port = 1 }"), /f0: Name is missing/);
  assert.throws(() => read('service = "a"'), /f0: a service must be a block/);
});
