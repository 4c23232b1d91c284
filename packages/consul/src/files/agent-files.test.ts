import assert from "node:assert/strict";
import { test } from "node:test";
import { registrationProblem } from "@caucus/kv";
import { type Check, checkTypeOf } from "@caucus/registry";
import { readAgentFiles } from "./agent-files.ts";
import { differencesOfConsul, type OwnSettings } from "./agent-settings.ts";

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

test("each ignored part of a service is named, and a check that is not run is critical", () => {
  const { checks, differences, mistakes, notes, services } = read(`server = true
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
  assert.match(differences.join("\n"), /^f0: "connect".*udp.*"proxy".*args/s);
  assert.match(notes.join("\n"), /"token".*"lost"/s);
  assert.doesNotMatch([...differences, ...notes].join(), /secret/);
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
    [web('ports = [{ name = "a" port = 1 }]'), /exactly one of ports/, "web"],
    [web('port = 2 ports = [{ name = "a" port = 1 default = true }]'), /not both/, "web"],
    [web('ports = [{ name = "a" prot = 1 default = true }]'), /"prot"/, "web"],
    ["dns_config { only_pasing = true }", /"only_pasing" is no setting/, ""],
    ['dns_config { only_passing = "yes" }', /true or false/, ""],
    ['discovery_max_stale = "5"', /duration/, ""],
    [web("check {}"), /is empty/, ""],
    [web('"//" = "ours" _comment = "x"'), /is unknown/, ""],
    [web('description { ttl = "1h" }'), /is unknown/, "web"],
    [web("connect { proxy {} }"), /is unknown/, ""],
    [web('checks = [{ ttl = "1h" }, "x"]'), /must be a block/, "web"],
    [web('connect { check { ttl = "1h" } }'), /"check" is unknown/, "web"],
    [web(`${many(16)} prot = 1`), /"prot"/, "web"],
    [web('check { id = "sql" ttl = "1h" }'), /id of another in f1/, "web"],
    ['sevice { name = "web" }', /"sevice" is no setting/, "web"],
    ['chek { name = "c" service_id = "db" ttl = "1h" }', /"chek" is no setting/, "db"],
    ['check { name = "c" service_id = "db" ttl = "1" }', /duration/, "db"],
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

test("V21: whichever character of a file is lost, both checks are kept, or something is critical", () => {
  const text = `service { name = "web" check { tcp = "h:1" interval = "1s" } }
    checks = [{ id = "beat" service_id = "web" ttl = "1h" }]`;
  for (let at = 0; at < text.length; at++) {
    const damaged = text.slice(0, at) + text.slice(at + 1);
    const { attachedChecks, checks, services } = read(damaged);
    const all = [...checks, ...services.flatMap((each) => each.checks)];
    assert.ok(all.length + attachedChecks.length === 2 || all.some(isStuck), damaged);
  }
});

test("V27: an address stays as it is written", () => {
  const [web] = read('service { name = "web" address = "[::1]:81" }').services;
  assert.deepEqual([web?.address, web?.port], ["[::1]:81", 0]);
});

test("V21: checks with one id make nothing critical, and only one that could never pass is replaced", () => {
  const ttl = (notes: string) => `check { id = "a" ttl = "1h" notes = "${notes}" }`;
  const tcp = (notes: string) =>
    `check { id = "a" tcp = "h:1" interval = "1s" notes = "${notes}" }`;
  const service = (name: string, more: string) => `service { name = "${name}" ${more} }`;
  for (const [texts, wanted] of [
    [[ttl("x") + ttl("y")], "a=y"],
    [[ttl("x") + tcp("y")], "a=y"],
    [[`check { id = "a" args = ["df"] }${tcp("y")}`], "a=y"],
    [[tcp("x") + tcp("x")], "a=x"],
    [[tcp("x") + tcp("y")], "a-2=x a=y"],
    [[`${tcp("x") + tcp("y") + ttl("z")} check { id = "a-2" ttl = "1h" }`], "a-2= a-3=x a-4=y a=z"],
    [[tcp("x"), tcp("y")], "a=y"],
    [[service("web", tcp("x") + tcp("y"))], "web/a-2=x web/a=y"],
    [[service("web", tcp("x")) + service("web", tcp("y"))], "web/a=y"],
    [[service("web", tcp("x")), service("db", ttl("y"))], "db/a=y web/a-2=x"],
    [[service("web", ttl("x")), tcp("y")], "a-2=y web/a=x"],
  ] as const) {
    const { checks, mistakes, notes: told, services } = read(...texts);
    const shown = [{ id: "", checks }, ...services].flatMap((holder) =>
      holder.checks.map(({ id, notes }) => `${holder.id && `${holder.id}/`}${id}=${notes}`),
    );
    assert.deepEqual([shown.sort().join(" "), mistakes], [wanted, []], texts.join());
    assert.match(told.join(), /the check "a" (replaces|has the id of another)/, texts.join());
  }
});

test("V21: what Consul takes and has a safe reading is no mistake", () => {
  const probe = { http: "http://h/", interval: "1s" };
  const json = (more: object) => read(JSON.stringify({ service: { name: "web", ...more } }));
  for (const [given, meant] of [
    [{ meta: [], tagged_addresses: [], connect: [], weights: { passing: null } }, {}],
    [
      { tags: [null], meta: { a: null } },
      { tags: [""], meta: { a: "" } },
    ],
    [{ port: 1, Port: 1 }, { port: 1 }],
    [{ address: "0.0.0.0" }, {}],
    [{ address: "[::]" }, {}],
    [{ address: "[::]:81" }, { port: 81 }],
    [{ check: { ...probe, header: [], timeout: "-1s", status: "Passing" } }, { check: probe }],
    [
      {
        check: {
          ...probe,
          deregister_critical_service_after: "720h",
          success_before_passing: 5000,
        },
      },
      {
        check: {
          ...probe,
          deregister_critical_service_after: "336h",
          success_before_passing: 1000,
        },
      },
    ],
  ] as const) {
    const { mistakes, services } = json(given);
    assert.deepEqual([services, mistakes], [json(meant).services, []], JSON.stringify(given));
  }
});

test("V21: a check may name a service that no file has, and its mistakes make only that one critical", () => {
  const { attachedChecks, checks, critical } = read(
    'check { name = "a" service_id = "web" ttl = "1h" }',
    'check { name = "b" service_id = "db" ttl = "1" }',
  );
  assert.deepEqual(
    attachedChecks.map(({ check, instance }) => `${instance} ${check.id}`),
    ["web a", "db _file_mistake:db"],
  );
  assert.deepEqual([checks, critical], [[], ["db"]]);
});

test("V31: a service with several ports has its default one, and the loss of the others is named", () => {
  const ports = [
    '{ name = "admin", port = 9090 }',
    '{ name = "web", port = 8080, default = true }',
  ];
  for (const given of [
    `ports = [${ports.join()}]`,
    ports.map((each) => `ports ${each}`).join(" "),
  ]) {
    const { differences, mistakes, services } = read(`service { name = "shop" ${given} }`);
    assert.deepEqual([services[0]?.port, mistakes], [8080, []]);
    assert.match(differences.join(), /"shop" has only its default port/);
  }
});

test("V31: a setting that changes answers is followed or named, unless the node's options match it", () => {
  const texts = [
    `server = true log_level = "debug" datacenter = "old" domain = "SD.example."
     dns_config { only_passing = true service_ttl { "*" = "5s" } } node_meta { Rack = "r1" }
     watches = [{ type = "key" key = "a" args = ["reload"] }] recursors = []
     acl { enabled = true tokens { default = "a-secret" } }`,
    '{"datacenter": "eu", "dns_config": {"allow_stale": true}, "watches": [], "discovery_max_stale": "1m"}',
  ];
  const files = texts.map((text, at) => ({ name: `f${at}`, read: () => text }));
  const named = (own: OwnSettings) =>
    readAgentFiles(files, own).differences.map((text) => text.split('"')[1]);
  assert.deepEqual(named({ datacenter: "dc1" }), [
    ...["datacenter", "node_meta", "domain", "dns_config.service_ttl", "watches", "acl.enabled"],
  ]);
  const own = { datacenter: "eu", dnsDomain: "sd.example", dnsTtlSeconds: 5, hasSecret: true };
  assert.deepEqual(named({ ...own, nodeMeta: [["Rack", "r1"]] }), [
    "watches",
    "acl.tokens.default",
  ]);
  const { differences, isOnlyPassing, mistakes, staleMsMax } = readAgentFiles(files, own);
  assert.deepEqual([isOnlyPassing, staleMsMax, mistakes], [true, 60_000, []]);
  assert.doesNotMatch(differences.join(), /a-secret/);
  assert.deepEqual([read("").isOnlyPassing, read("").staleMsMax], [false, 0]);
});

test("V31: the same list judges a running Consul, whose defaults are no difference", () => {
  const usual = {
    ...{ DNSOnlyPassing: false, DiscoveryMaxStale: "0s", DNSDomain: "consul.", DNSNodeTTL: "0s" },
    ...{ DNSMaxStale: "87600h0m0s", DNSServiceTTL: {}, Watches: [], SessionTTLMin: "0s" },
    ...{ NodeMeta: {}, KVMaxValueSize: 524_288, ACLDefaultPolicy: "allow", DNSARecordLimit: 0 },
  };
  const named = (more: object) =>
    differencesOfConsul({ ...usual, ...more }, {}).map(({ setting }) => setting);
  assert.deepEqual(named({}), []);
  assert.deepEqual(named({ DNSOnlyPassing: true, Watches: [{}] }), [
    "dns_config.only_passing",
    "watches",
  ]);
});

test("V34: only the node's own option makes a check with args a script", () => {
  const readWith = (text: string, allowsScripts = true) =>
    readAgentFiles([{ name: "f", read: () => text }], { allowsScripts });
  const lone = (more: string) => `check { name = "a" ${more} }`;
  const plain = lone('args = ["df"] interval = "200ms"');
  const [script] = readWith(plain).checks;
  assert.ok(script !== undefined);
  assert.deepEqual(
    [checkTypeOf(script), script.intervalMs, script.timeoutMs],
    ["script", 1_000, 30_000],
  );
  assert.doesNotMatch(JSON.stringify(script), /df/);
  for (const setting of ["enable_script_checks", "enable_local_script_checks"]) {
    const { checks, differences } = readWith(`${setting} = true ${plain}`, false);
    assert.ok(checks.every(isStuck));
    assert.match(`${differences[0]}`, new RegExp(`${setting}.*--local-script-checks`));
  }
  assert.deepEqual(readWith("enable_local_script_checks = true").differences, []);

  const typesOf = (text: string) => readWith(text).checks.map(checkTypeOf).join();
  assert.equal(typesOf(lone('args = ["df"] interval = "1s" docker_container_id = "c"')), "manual");
  assert.equal(typesOf(lone('args = ["df"] interval = "1s" tcp = "a:1"')), "tcp");
  assert.equal(typesOf(lone('args = [] ttl = "1s"')), "ttl");
  // Unlike a TTL check, a script can do without its id.
  assert.equal(typesOf(`${plain} ${plain.replace("df", "du")}`), "script,script");
  for (const [more, says] of [
    ['args = "df" interval = "1s"', /args must be an array/],
    ['args = ["", "a"] interval = "1s"', /must begin with a program/],
    ['args = [] interval = "1s"', /has empty args/],
    ['args = ["df"]', /must have an Interval with args/],
    ['args = ["df"] ttl = "1s"', /either TTL, or one of args/],
  ] as const)
    assert.match(readWith(lone(more)).mistakes.join(), says);
});
