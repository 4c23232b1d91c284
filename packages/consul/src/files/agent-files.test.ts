import assert from "node:assert/strict";
import { test } from "node:test";
import { type Check, registrationProblem } from "@caucus/registry";
import { readAgentFiles } from "./agent-files.ts";

const isStuck = ({ status, type }: Check) => type === "manual" && status === "critical";
const read = (...texts: string[]) =>
  readAgentFiles(texts.map((text, at) => ({ name: `f${at}`, read: () => text })));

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
  const { checks, mistakes, services, warnings } = read(`server = true
    service { name = "a" token = "secret" connect { sidecar_service {} } check { udp = "h:1" interval = "1s" status = "passing" } }
    service { name = "proxy" kind = "connect-proxy" }
    check { name = "disk" args = ["df"] interval = "1s" }
    check { name = "lost" service_id = "proxy" ttl = "1s" }`);
  assert.deepEqual(
    [...services.flatMap((each) => each.checks), ...checks].map(
      ({ id, status, type }) => `${id} ${type} ${status}`,
    ),
    ["service:a manual critical", "disk manual critical"],
  );
  assert.match(warnings.join("\n"), /"server".*"connect".*"token".*udp.*"proxy".*args.*"lost"/s);
  assert.doesNotMatch(warnings.join(), /secret/);
  assert.deepEqual(mistakes, []);
});

test("V21: a mistake names its file, and makes its instance critical, or the node if that is unknown", () => {
  const web = (more: string) => `service { name = "web" ${more} }`;
  const many = (count: number) =>
    Array.from({ length: count }, (_, at) => `check { id = "c${at}" ttl = "1h" }`).join(" ");
  for (const [text, says, wanted] of [
    [web('chek { ttl = "1h" }'), /"web": "chek" is unknown/, "web"],
    [web("prot = 80"), /"prot" is unknown/, "web"],
    [web("port = 70000"), /port must be/, "web"],
    [web("port = 1 Port = 2"), /given again/, "web"],
    [web('kind = "typcal"'), /Kind must be/, "web"],
    [web('address = "h:1" port = 2'), /has the port 1/, "web"],
    [web("check {}"), /is empty/, "web"],
    [web('checks = [{ ttl = "1h" }, "x"]'), /must be a block/, "web"],
    [web('connect { check { ttl = "1h" } }'), /"check" is unknown/, "web"],
    [web(many(1).repeat(2)), /id of another/, "web"],
    [web(`${many(16)} prot = 1`), /"prot"/, "web"],
    [web('check { id = "sql" ttl = "1h" }'), /id of another in f1/, "web"],
    ['sevice { name = "web" }', /"sevice" is no setting/, "web"],
    ['chek { name = "c" service_id = "db" ttl = "1h" }', /"chek" is no setting/, "db"],
    ['check { name = "c" service_id = "db" ttl = "1" }', /duration/, "db"],
    ['check { name = "c" service_id = "bd" ttl = "1h" }', /no file has/, "node"],
    ["service { port = 1 }", /Name is missing/, "node"],
    ['service = "a"', /must be a block/, "node"],
    ["service {", /line 1/, "node"],
    [many(65), /at most 64 checks/, "node"],
    ['log_levle = "info"', /is no setting/, ""],
  ] as const) {
    const { checks, mistakes, services } = read(
      text,
      'service { name = "db" check { id = "sql" ttl = "1h" } }',
    );
    assert.match(mistakes.join(), new RegExp(`^f0: .*${says.source}`), text);
    const critical = [...services, { id: "node", checks }].filter((each) =>
      each.checks.some(isStuck),
    );
    assert.equal(critical.map(({ id }) => id).join(), wanted, text);
    assert.deepEqual(
      services.flatMap((each) => registrationProblem(each) ?? []),
      [],
    );
  }
});

test("V21: whichever character of a file is lost, its instance keeps both checks or is critical", () => {
  const text = `service { name = "web" check { tcp = "h:1" interval = "1s" } }
    checks = [{ id = "beat" service_id = "web" ttl = "1h" }]`;
  for (let at = 0; at < text.length; at++) {
    const damaged = text.slice(0, at) + text.slice(at + 1);
    const { checks, services } = read(damaged);
    const all = [...checks, ...services.flatMap((each) => each.checks)];
    assert.ok(all.length === 2 || all.some(isStuck), damaged);
  }
});

test("a port in an address becomes the port of the instance", () => {
  const [web] = read('service { name = "web" address = "[::1]:81" }').services;
  assert.deepEqual([web?.address, web?.port], ["::1", 81]);
});
