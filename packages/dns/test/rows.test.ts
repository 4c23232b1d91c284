/** The numbered rows were tried on a real Consul. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { newCheck, newRegistration, type Registry } from "@caucus/registry";
import { SmallWorld } from "@caucus/registry/testing";
import { type DecodedPacket, decode, encode, type RecordType } from "dns-packet";
import * as fc from "fast-check";
import { type DnsOptions, type DnsServer, startDnsServer } from "../src/index.ts";
import { Responder } from "../src/responder.ts";
import { UdpSockets } from "../src/udp-sockets.ts";
import { Zone } from "../src/zone.ts";

const world = new SmallWorld(13);
const [a1, a2] = [
  world.start(
    "a1",
    [],
    [
      ["rack", "r1"],
      ["long", "x".repeat(400)],
    ],
  ),
  world.start("a2"),
];
const ALIASES = {
  main: "Slow.service.consul",
  far: "main.service.dc1.consul.",
  host: "a2.node.consul",
  ping: "pong.service.consul",
  pong: "ping.service.consul",
  lost: "none.service.consul",
};
let server: DnsServer;

function serve(registry: Registry, options: DnsOptions = {}): Promise<DnsServer> {
  const mayRoleDiscover = (role: string, name: string) =>
    role === "unknown" ? undefined : name === role;
  return startDnsServer(
    { registry, mayRoleDiscover },
    [{ host: "127.0.0.1", port: 0 }],
    options,
    silentLogger,
  );
}

function register(
  node: Registry,
  given: Parameters<typeof newRegistration>[0],
  status = "passing",
) {
  const checks = [
    newCheck({ id: given.id ?? given.service, type: "manual", status: status as "passing" }),
  ];
  return world.finish(world.writes(node).register(newRegistration({ ...given, checks })));
}

before(async () => {
  await world.pass(100);
  const weights = { passingWeight: 10, warningWeight: 2 };
  await register(a1, { service: "web", port: 37_090, tags: ["v1", "Blue", "a.b"], ...weights });
  await register(a2, { service: "web", port: 37_091, tags: ["v2"], address: "127.0.0.1" });
  await register(a1, { service: "slow", ...weights }, "warning");
  await register(a1, { service: "broken" }, "critical");
  await register(a1, { service: "six", port: 1, address: "2001:db8::1" });
  await register(a1, { service: "db", port: 1, address: "db.example.test" });
  await register(a2, { service: "caucus", port: 1 });
  for (const [service, address] of Object.entries(ALIASES))
    await register(a1, { service, address, port: 1 });
  const taggedAddresses = [{ tag: "lan_ipv6", address: "2001:db8::7", port: 80 }];
  await register(a1, { service: "dual", address: "192.0.2.7", taggedAddresses });
  await register(a1, { service: "mapped", address: "::ffff:192.0.2.1", port: 80 });
  const mapped = [{ tag: "lan_ipv4", address: "::ffff:192.0.2.2", port: 80 }];
  await register(a1, { service: "both", address: "2001:db8::2", taggedAddresses: mapped });
  await register(a1, { service: "shop.eu", address: "192.0.2.8" });
  await register(a1, { service: "api_gateway", id: "caucus-announced" });
  await register(a1, { service: "url", address: "grpc://192.0.2.9:9000", tags: ["a"] });
  await register(a2, { service: "url", address: "unix:///run/a.sock", tags: ["a", "b"] });
  await register(a1, { service: "net", address: "http://db.example.test/", port: 80 });
  await register(a1, { service: "text", address: "x".repeat(1_000) });
  for (let at = 1; at <= 60; at++)
    await register(a1, { service: "many", id: `m${at}`, address: `10.1.0.${at}`, port: 80 });
  server = await serve(a1);
});
after(() => server.close());

function query(name: string, type: string, udpPayloadSize?: number, ednsVersion = 0): Buffer {
  const option = {
    type: "OPT",
    name: ".",
    udpPayloadSize,
    ednsVersion,
    extendedRcode: 0,
    flags: 0,
    options: [],
  };
  const additionals = udpPayloadSize === undefined ? [] : [option as never];
  return encode({
    id: 7,
    type: "query",
    flags: 0x100,
    questions: [{ name, type: type as RecordType }],
    additionals,
  });
}

async function overUdp(bytes: Buffer, to = server): Promise<Buffer> {
  const socket = createSocket("udp4");
  socket.send(bytes, to.port, "127.0.0.1");
  const [answer] = await once(socket, "message");
  socket.close();
  return answer;
}

async function overTcp(queries: readonly Buffer[]): Promise<DecodedPacket[]> {
  const socket = connect(server.port, "127.0.0.1");
  socket.end(
    Buffer.concat(queries.flatMap((bytes) => [Buffer.of(bytes.length >> 8, bytes.length), bytes])),
  );
  const answers = [];
  for (
    let rest = Buffer.concat(await socket.toArray());
    rest.length > 0;
    rest = rest.subarray(2 + rest.readUInt16BE())
  ) {
    answers.push(decode(rest.subarray(2, 2 + rest.readUInt16BE())));
  }
  return answers;
}

function lines(records: DecodedPacket["answers"] = []): string[] {
  const text = ({ data, type }: { type: string; data?: unknown }) => {
    const { port, priority, target, weight } = Object(data);
    return type === "SRV"
      ? `${priority} ${weight} ${port} ${target}`
      : type === "SOA" || type === "OPT"
        ? type
        : `${type} ${data}`;
  };
  return records.map(text).sort();
}

/** The code, the answers and the authority. */
async function ask(name: string, type = "A", to = server): Promise<string> {
  const answer = decode(await overUdp(query(name, type), to));
  return [Object(answer).rcode, ...lines(answer.answers), ...lines(answer.authorities)].join(", ");
}

const [WEB1, WEB2] = ["1 10 37090 a1.node.dc1.consul", "1 1 37091 7f000001.addr.dc1.consul"];

test("52: an answer is authoritative, spelled as asked, and lasts 0 s", async () => {
  const name = "v2.WeB.SeRvIcE.dc1.CoNsUl";
  const { answers, flag_aa, flag_ra, flag_rd, id, questions } = decode(
    await overUdp(query(name, "A")),
  );
  assert.deepEqual(answers, [
    { name, type: "A", ttl: 0, class: "IN", flush: false, data: "127.0.0.1" },
  ]);
  assert.deepEqual(
    [id, questions?.[0]?.name, flag_aa, flag_rd, flag_ra],
    [7, name, true, true, false],
  );
});

test("an IPv4 address that is mapped into IPv6 is served as IPv4", async () => {
  assert.equal(await ask("mapped.service.consul"), "NOERROR, A 192.0.2.1");
  assert.equal(await ask("mapped.service.consul", "AAAA"), "NOERROR, SOA");
  assert.equal(
    await ask("mapped.service.consul", "SRV"),
    "NOERROR, 1 1 80 c0000201.addr.dc1.consul",
  );
  assert.equal(
    await ask("1.2.0.192.in-addr.arpa", "PTR"),
    "NOERROR, PTR mapped.service.dc1.consul",
  );
  assert.equal(await ask("both.service.consul"), "NOERROR, A 192.0.2.2");
});

test("with only passing instances, neither a service nor its alias has one that warns", async (t) => {
  const strict = await serve(a1, { isOnlyPassing: () => true });
  t.after(() => strict.close());
  assert.equal(await ask("web.service.consul", "SRV", strict), `NOERROR, ${WEB2}, ${WEB1}`);
  assert.equal(await ask("slow.service.consul", "A", strict), "NXDOMAIN, SOA");
  assert.equal(await ask("main.service.consul", "A", strict), "NOERROR, CNAME Slow.service.consul");
});

test("53, 54, 55: SRV has weights, ports and the addresses of its targets, and tags select", async () => {
  for (const name of ["web.service.consul", "_web._tcp.service.consul", "_web._tcp.consul"]) {
    const { additionals = [], answers } = decode(await overUdp(query(name, "SRV")));
    assert.deepEqual(lines(answers), [WEB2, WEB1]);
    const glue = additionals.map((record) => `${record.name} ${lines([record])}`).sort();
    assert.deepEqual(glue, [
      "7f000001.addr.dc1.consul A 127.0.0.1",
      "a1.node.dc1.consul A 10.0.0.1",
    ]);
  }
  assert.equal(await ask("blue.web.service.consul", "SRV"), `NOERROR, ${WEB1}`);
  assert.equal(await ask("a.b.web.service.consul", "SRV"), `NOERROR, ${WEB1}`);
  assert.equal(await ask("_web._v2.service.consul", "SRV"), `NOERROR, ${WEB2}`);
  assert.equal(await ask("_web._udp.service.consul", "SRV"), "NXDOMAIN, SOA");
  assert.equal(await ask("slow.service.consul", "SRV"), "NOERROR, 1 2 0 a1.node.dc1.consul");
});

test("56, 57: a missing type and a name on the way are empty, and a missing service does not exist", async () => {
  for (const type of ["AAAA", "MX", "TXT", "UNKNOWN_65"])
    assert.equal(await ask("web.service.consul", type), "NOERROR, SOA");
  for (const name of [
    "consul",
    "dc1.consul",
    "service.consul",
    "_tcp.service.consul",
    "node.dc1.consul",
  ]) {
    assert.equal(await ask(name), "NOERROR, SOA");
  }
  for (const name of [
    "none.service",
    "broken.service",
    "none.node",
    "zz.addr",
    "web.service.dc2",
    "x",
  ]) {
    assert.equal(await ask(`${name}.consul`), "NXDOMAIN, SOA");
  }
  assert.equal(
    decode(await overUdp(query("x.service.Consul", "A"))).authorities?.[0]?.name,
    "Consul",
  );
});

test("58, 59: IPv6, host names, addresses, nodes and the apex", async () => {
  assert.equal(
    await ask("six.service.consul", "SRV"),
    "NOERROR, 1 1 1 20010db8000000000000000000000001.addr.dc1.consul",
  );
  assert.equal(await ask("six.service.consul", "AAAA"), "NOERROR, AAAA 2001:db8::1");
  assert.equal(await ask("db.service.consul"), "NOERROR, CNAME db.example.test");
  assert.equal(await ask("db.service.consul", "SRV"), "NOERROR, 1 1 1 db.example.test");
  assert.equal(await ask("c0000207.addr.dc1.consul"), "NOERROR, A 192.0.2.7");
  assert.equal(await ask("c0000207.addr.dc1.consul", "AAAA"), "NOERROR, SOA");
  assert.equal(await ask("1.0.0.10.in-addr.arpa", "PTR"), "NOERROR, PTR a1.node.dc1.consul");
  const six = [..."20010db8000000000000000000000001"].reverse().join(".");
  assert.equal(await ask(`${six}.ip6.arpa`, "PTR"), "NOERROR, PTR six.service.dc1.consul");
  assert.match(
    await ask("a1.node.consul", "TXT"),
    /^NOERROR, TXT long=x{250},x{150}, TXT rack=r1$/,
  );
  assert.equal(await ask("consul", "NS"), "NOERROR, NS a2.node.dc1.consul");
  assert.equal(await ask("consul", "SOA"), "NOERROR, SOA");
});

test("60, V15: what does not fit is cut with TC, the same way each time, and TCP has all", async () => {
  const cut = async (size?: number) => {
    const bytes = await overUdp(query("many.service.consul", "SRV", size));
    assert.ok(bytes.length <= (size ?? 512));
    return decode(bytes);
  };
  const [small, again, larger, whole] = [
    await cut(),
    await cut(),
    await cut(1_232),
    await cut(8_192),
  ];
  assert.deepEqual(
    [small, larger, whole].map(({ answers, flag_tc }) => `${answers?.length} ${flag_tc}`),
    ["10 true", "26 true", "60 false"],
  );
  assert.deepEqual(lines(again.answers), lines(small.answers));
  const [one, other] = await overTcp([
    query("many.service.consul", "SRV"),
    query("many.service.consul", "SRV"),
  ]);
  assert.deepEqual(
    [one?.flag_tc, one?.additionals?.length, lines(one?.answers)],
    [false, 60, lines(whole.answers)],
  );
  assert.notDeepEqual(one?.answers, other?.answers);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.port}`]);
  assert.equal((await resolver.resolveSrv("many.service.consul")).length, 60);
});

function responder(clock = { nowMs: 0 }): Responder {
  const zone = new Zone({
    registry: a1,
    mayDiscover: () => true,
    domain: "consul",
    datacenter: "dc1",
    ttlSeconds: 0,
  });
  return new Responder({
    zone,
    nodeName: "a1",
    udpBytesPerSecond: 10_000,
    nowMs: () => clock.nowMs,
  });
}

test("an alias within the zone is followed to its addresses, and a loop ends", async () => {
  const { answers = [] } = decode(await overUdp(query("far.service.consul", "A")));
  assert.deepEqual(
    answers.map((record) => `${record.name} ${lines([record])}`),
    [
      "far.service.consul CNAME main.service.dc1.consul",
      "main.service.dc1.consul CNAME Slow.service.consul",
      "Slow.service.consul A 10.0.0.1",
    ],
  );
  assert.equal(await ask("host.service.consul"), "NOERROR, A 10.0.0.1, CNAME a2.node.consul");
  assert.equal(await ask("main.service.consul", "AAAA"), "NOERROR, CNAME Slow.service.consul");
  assert.equal(await ask("lost.service.consul"), "NOERROR, CNAME none.service.consul");
  assert.match(await ask("ping.service.consul"), /^NOERROR(, CNAME p[io]ng.service.consul){2}$/);
  const { additionals = [] } = decode(await overUdp(query("far.service.consul", "SRV")));
  assert.deepEqual(
    additionals.map((record) => `${record.name} ${lines([record])}`),
    ["main.service.dc1.consul A 10.0.0.1"],
  );
});

test("V27: an address that is no host gives the host in it, or leaves its instance out", async () => {
  for (const name of ["url", "a.url"])
    assert.equal(await ask(`${name}.service.consul`), "NOERROR, A 192.0.2.9");
  assert.match(
    await ask("url.service.consul", "SRV"),
    /^NOERROR, 1 1 9000 c0000209.addr.dc1.consul$/,
  );
  assert.equal(await ask("net.service.consul"), "NOERROR, CNAME db.example.test");
  assert.match(await ask("9.2.0.192.in-addr.arpa", "PTR"), /url.service/);
  for (const name of ["text", "b.url"])
    assert.equal(await ask(`${name}.service.consul`, "SRV"), "NXDOMAIN, SOA");
});

test("tagged addresses, ANY, names on the way, unknown addresses and DO are as resolvers expect", async () => {
  assert.equal(await ask("dual.service.consul", "AAAA"), "NOERROR, AAAA 2001:db8::7");
  assert.equal(await ask("dual.service.consul"), "NOERROR, A 192.0.2.7");
  assert.equal(await ask("six.service.consul", "ANY"), "NOERROR, AAAA 2001:db8::1");
  for (const name of ["b.web", "eu"])
    assert.equal(await ask(`${name}.service.consul`), "NOERROR, SOA");
  assert.equal(await ask("shop.eu.service.consul"), "NOERROR, A 192.0.2.8");
  assert.equal(await ask("api_gateway.service.consul"), "NXDOMAIN, SOA");
  assert.equal(await ask("9.9.9.10.in-addr.arpa", "PTR"), "NXDOMAIN");
  for (const flags of [0, 0x80]) {
    const asked = query("web.service.consul", "A", 1_232);
    asked[asked.length - 4] = flags;
    assert.equal(Object(decode(await overUdp(asked)).additionals?.[0]).flag_do, flags > 0);
  }
});

test("the datacenter can have another name", async (t) => {
  const west = await serve(a1, { datacenter: "eu-west" });
  t.after(() => west.close());
  const found = await ask("slow.service.eu-west.consul", "SRV", west);
  assert.equal(found, "NOERROR, 1 2 0 a1.node.eu-west.consul");
  assert.equal(await ask("slow.service.dc1.consul", "A", west), "NXDOMAIN, SOA");
});

test(
  "a wildcard address answers from the address that was asked, also from one that comes later",
  needs("127.0.0.2"),
  async (t) => {
    const addresses = ["127.0.0.1", "127.0.0.2"];
    const interfaces = () => ({ lo: addresses.map((address) => ({ address, family: "IPv4" })) });
    const udp = new UdpSockets((bytes) => bytes, interfaces as never);
    const [port = 0] = await freePorts(1);
    await udp.listen("0.0.0.0", port, silentLogger);
    const client = createSocket("udp4");
    t.after(() => udp.close().then(() => void client.close()));
    const sources = new Set<string>();
    client.on("message", (bytes, { address }) => sources.add(`${bytes} from ${address}`));
    addresses.push("127.0.0.3");
    await eventually("each address answers", () => {
      for (const address of addresses) client.send(address, port, address);
      assert.deepEqual(
        [...sources].sort(),
        addresses.map((each) => `${each} from ${each}`),
      );
    });
  },
);

test("V15: many clients together get every instance", () => {
  const [asked, seen] = [query("many.service.consul", "SRV"), new Set<string>()];
  const respond = (client: string) => responder().respond(asked, client, "udp") ?? assert.fail();
  for (let at = 0; at < 100; at++)
    for (const line of lines(decode(respond(`127.0.0.${at}`)).answers)) seen.add(line);
  assert.equal(seen.size, 60);
});

test("V16: other names, transfers and answers get nothing, and a network gets a limited excess", async () => {
  for (const [name = "", type] of [
    ["example.test", "A"],
    ["consul", "AXFR"],
    ["9.10.in-addr.arpa", "PTR"],
    [".", "NS"],
  ]) {
    assert.equal(await ask(name, type), "REFUSED");
  }
  const newer = decode(await overUdp(query("web.service.consul", "A", 1_232, 1)));
  assert.deepEqual([newer.answers, Object(newer.additionals?.[0]).extendedRcode], [[], 1]);
  const clock = { nowMs: 0 };
  const [dns, asked] = [responder(clock), query("many.service.consul", "SRV", 8_192)];
  const excess = (client: (at: number) => string, transport: "udp" | "tcp" = "udp") =>
    Array.from(
      { length: 500 },
      (_, at) => (dns.respond(asked, client(at), transport)?.length ?? 0) - asked.length,
    ).reduce((a, b) => a + b);
  assert.ok(excess((at) => `192.0.2.${at % 250}`) <= 10_000);
  const throttled = decode(dns.respond(asked, "::ffff:192.0.2.1", "udp") ?? assert.fail());
  assert.deepEqual([throttled.flag_tc, throttled.answers], [true, []]);
  assert.ok(excess((at) => `10.${at >> 8}.${at & 255}.1`) <= 160_000);
  assert.ok(excess(() => "192.0.2.1", "tcp") > 1e6 && excess(() => "127.0.0.1") > 1e6);
  clock.nowMs = 1_000;
  const answer = dns.respond(asked, "192.0.2.1", "udp") ?? assert.fail();
  assert.deepEqual(
    [decode(answer).answers?.length, dns.respond(answer, "127.0.0.1", "udp")],
    [60, undefined],
  );
});

test("damaged queries get a short refusal, a well-formed answer or none", async () => {
  const dns = responder();
  const changes = fc.array(fc.tuple(fc.nat(46), fc.nat(255)), { maxLength: 4 });
  const property = fc.property(changes, fc.nat(80), (bytes, length) => {
    const damaged = query("web.service.consul", "SRV", 1_232);
    for (const [at, value] of bytes) damaged[at] = value;
    const answer = dns.respond(damaged.subarray(0, length), "127.0.0.1", "udp");
    if (answer !== undefined) assert.ok(decode(answer).flag_aa || answer.length <= length);
  });
  await fc.assert(property, { numRuns: 5_000 });
  assert.ok(dns.answered.FORMERR > 100 && dns.answered.NOERROR > 100);
  const claim = Buffer.from("00070100ffff000000000000", "hex");
  assert.equal(Object(decode(await overUdp(claim))).rcode, "FORMERR");
  assert.deepEqual(await overTcp([Buffer.alloc(3), query("consul", "A")]), []);
  assert.equal((await overTcp(Array(500).fill(query("web.service.consul", "A")))).length, 500);
});

test("V13: a role sees only its services and their nodes, and a node that does not know fails", async (t) => {
  world.cutOff.add("new");
  const [limited, unknown, empty] = await Promise.all([
    serve(a1, { role: "slow", domain: "sd.test" }),
    serve(a1, { role: "unknown" }),
    serve(world.start("new")),
  ]);
  t.after(() => Promise.all([limited, unknown, empty].map((each) => each.close())));
  for (const name of ["slow.service", "a1.node"])
    assert.equal(await ask(`${name}.sd.test`, "A", limited), "NOERROR, A 10.0.0.1");
  for (const name of ["web.service", "a2.node"])
    assert.equal(await ask(`${name}.sd.test`, "A", limited), "NXDOMAIN, SOA");
  assert.equal(await ask("sd.test", "NS", limited), "NOERROR, SOA");
  assert.equal(await ask("5.0.1.10.in-addr.arpa", "PTR", limited), "NXDOMAIN");
  for (const each of [unknown, empty])
    assert.equal(await ask("web.service.consul", "A", each), "SERVFAIL");
});

test("a node with a space in its name is no target, because resolvers would refuse the answer", async () => {
  const spaced = world.start("old box");
  await world.pass(100);
  await register(spaced, { service: "spaced", port: 1 });
  await world.pass(100);
  assert.match(
    await ask("spaced.service.consul", "SRV"),
    /^NOERROR, 1 1 1 \w{8}\.addr\.dc1\.consul$/,
  );
});
