/**
 * A member and two hosts in 10.0.0.0/24, each in a network namespace of its own. Each host has a bridge,
 * 172.17.0.0/16, and an agent. Both agents start from the same file.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { CAUCUS_BIN, type CaucusProcess, scratchFolder } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { needsRoot, outputOf, start } from "../testing/programs.ts";

/** A network namespace, which ends with the processes in it. */
class Machine {
  readonly pid: number;
  readonly #stack: AsyncDisposableStack;

  private constructor(stack: AsyncDisposableStack, pid: number) {
    [this.#stack, this.pid] = [stack, pid];
  }

  static async create(stack: AsyncDisposableStack): Promise<Machine> {
    const holder = start("unshare", "--net", "sh", "-c", "echo ready; exec sleep infinity");
    await stack.use(holder).saw(/ready/);
    const machine = new Machine(stack, holder.pid);
    await machine.ip("link set lo up");
    return machine;
  }

  start(...argv: readonly string[]): CaucusProcess {
    return this.#stack.use(start("nsenter", `--target=${this.pid}`, "--net", ...argv));
  }

  caucus(...argv: readonly string[]): CaucusProcess {
    return this.start(process.execPath, CAUCUS_BIN, ...argv);
  }

  async ip(...commands: readonly string[]): Promise<void> {
    for (const command of commands) await outputOf(this.start("ip", ...command.split(" ")));
  }

  /** Connects the eth0 of a new machine to one of this machine's bridges. */
  async attach(bridge: string, ...addresses: readonly string[]): Promise<Machine> {
    const other = await Machine.create(this.#stack);
    await this.ip(
      `link add to${other.pid} master ${bridge} up type veth peer eth0 netns ${other.pid}`,
    );
    await other.ip(...addresses.map((one) => `address add ${one} dev eth0`), "link set eth0 up");
    return other;
  }

  /** The status, a space, and the body. */
  async curl(url: string, token?: string, ...more: readonly string[]): Promise<string> {
    const header = token === undefined ? [] : ["-H", `Authorization: Bearer ${token}`];
    const flags = ["-sS", "-m", "20", "--noproxy", "*", "-w", "%{http_code}", ...header, ...more];
    const text = await outputOf(this.start("curl", ...flags, url));
    return `${text.slice(-3)} ${text.slice(0, -3)}`;
  }

  async dig(server: string, name: string, ...more: readonly string[]): Promise<string> {
    return (await outputOf(this.start("dig", `@${server}`, "+short", ...more, name))).trim();
  }
}

async function startFleet(stack: AsyncDisposableStack, folder: string) {
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const secret = createSecret();
  const root = `--secret-file=${file("secret", secret.reveal())}`;
  const server = await Machine.create(stack);
  await server.ip("link add lan up type bridge", "address add 10.0.0.1/24 dev lan");
  const member = ["--id=1", "--bootstrap", "--storage=memory", "--listen=lan:8301,lo:8301", root];
  await server.caucus("node", ...member).saw(/listening on https:\/\/10.0.0.1:8301/);
  const admin = (...words: readonly string[]): Promise<string> =>
    outputOf(server.caucus(...words, root, "--endpoint=127.0.0.1:8301", "--timeout-ms=30000"));
  const token = async (name: string, ...rights: readonly string[]): Promise<string> => {
    await admin("auth", "role", "set", name, ...rights);
    return (await admin("auth", "token", "create", name, "--roles", name)).trim();
  };
  await eventually("a cluster", () => admin("auth", "role", "set", "dns", "discover=web"));
  for (const key of ["app/a", "local/a"]) await admin("kv", "put", key, "value");
  const ofAgents = await token("agents", "registry:node", "register=*");
  const conf = file(
    "agent.toml",
    `listen = ["127.0.0.1:8500", "docker0:8500", "[fd00:17::/64]:8500"]
    gossip_addr = "10.0.0.0/8:8301"
    dns_addr = "127.0.0.1:53,docker0:53"
    dns_role = "dns"
    plain_http_networks = ["172.17.0.0/16", "fd00:17::/64"]
    seed = ["10.0.0.1:8301"]
    secret_file = "${file("agent-secret", secret.agent.reveal())}"
    agent_token_file = "${file("agent-token", ofAgents)}"
    consul_default_token_file = "${file("default-token", await token("local", "read=local/*"))}"
    [[services]]
    name = "web"
    [[services]]
    name = "hidden"`,
  );
  return { server, conf, app: await token("app", "read=app/*", "discover=web") };
}

type Fleet = Awaited<ReturnType<typeof startFleet>>;

/** Its bridge has no container yet, and so no carrier. */
async function addHost({ conf, server }: Fleet, address: string): Promise<Machine> {
  const host = await server.attach("lan", `${address}/24`);
  await host.ip("link add docker0 type bridge");
  const early = host.caucus("node", "--conf", conf);
  assert.equal((await early.ended).code, 3);
  assert.match(
    early.printed(),
    new RegExp(`docker0 is down, or has no address; .* ${address} \\(eth0\\)`),
  );
  await host.ip(
    "link add unplugged master docker0 type veth peer nowhere",
    "link set docker0 up",
    "address add 172.17.0.1/16 dev docker0",
    "address add fd00:17::1/64 dev docker0 nodad",
  );
  await host.caucus("node", "--conf", conf).saw(/listening on http:/);
  return host;
}

async function servesContainer({ app }: Fleet, container: Machine): Promise<void> {
  for (const agent of ["172.17.0.1:8500", "[fd00:17::1]:8500"]) {
    await eventually("a read through the agent", async () =>
      assert.equal(await container.curl(`${agent}/v1/kv/app/a?raw`, app), "200 value"),
    );
  }
  const ofDocker = ["-H", "Host: host.docker.internal"];
  const services = await container.curl("172.17.0.1:8500/v1/catalog/service/web", app, ...ofDocker);
  assert.match(services, /^200 .*"web"/);
  for (const transport of ["+notcp", "+tcp"])
    assert.match(
      await container.dig("172.17.0.1", "web.service.consul", transport),
      /^10.0.0.[23]/,
    );
}

async function givesNoRights({ app }: Fleet, host: Machine, container: Machine): Promise<void> {
  const local = "8500/v1/kv/local/a?raw";
  assert.equal(await host.curl(`127.0.0.1:${local}`), "200 value");
  assert.match(await host.curl(`172.17.0.1:${local}`), /^403/);
  for (const agent of ["172.17.0.1", "[fd00:17::1]"]) {
    assert.match(await container.curl(`${agent}:${local}`), /^403/);
    assert.match(await container.curl(`${agent}:${local}`, app), /^403/);
  }
  for (const path of ["/api/kv/app/a", "/api/cluster", "/api/services"])
    assert.match(await container.curl(`172.17.0.1:8500${path}`), /^401/, path);
  const register = ["172.17.0.1:8500/v1/agent/service/register", undefined] as const;
  assert.match(await container.curl(...register, "-XPUT", "-d", '{"Name":"web"}'), /^403/);
  assert.equal(await container.dig("172.17.0.1", "hidden.service.consul"), "");
}

async function needsBothEnds(fleet: Fleet, host: Machine, container: Machine): Promise<void> {
  const { app, conf, server } = fleet;
  const everywhere = ["--listen=[::]:8600", "--public-addr=eth0", "--gossip-addr=eth0:8601"];
  await host.caucus("node", "--conf", conf, ...everywhere, "--dns-addr=lo:54").saw(/listening on/);
  await server.ip("route add 172.17.0.0/16 via 10.0.0.2");
  await container.ip("route add default via 172.17.0.1");
  for (const [client, address] of [
    [server, "172.17.0.1:8500"],
    [server, "172.17.0.1:8600"],
    [server, "10.0.0.2:8600"],
    [container, "10.0.0.2:8600"],
  ] as const)
    assert.match(await client.curl(`${address}/v1/kv/app/a`, app), /^400 .*--plain-http-networks/);
  await eventually("a read from the bridge", async () =>
    assert.equal(await container.curl("172.17.0.1:8600/v1/kv/app/a?raw", app), "200 value"),
  );
  assert.match(await container.curl("172.17.0.1:8600/v1/kv/local/a"), /^403/);
}

const NEEDS = needsRoot("Linux", "IPv6", "unshare", "nsenter", "ip", "curl", "dig");

test("H133, H189: a fleet of hosts with containers", NEEDS, async (t) => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, scratchFolder(t));
  const host = await addHost(fleet, "10.0.0.2");
  await addHost(fleet, "10.0.0.3");
  const container = await host.attach("docker0", "172.17.0.2/16", "fd00:17::2/64 nodad");

  await t.test("two hosts start from one file, and register their own addresses", () =>
    eventually("both instances", async () => {
      const found = await host.dig("127.0.0.1", "web.service.consul");
      assert.deepEqual(found.split("\n").sort(), ["10.0.0.2", "10.0.0.3"]);
    }),
  );
  await t.test("a container reaches its agent by HTTP and DNS", () =>
    servesContainer(fleet, container),
  );
  await t.test("it has only the rights of its own token, and never the default token", () =>
    givesNoRights(fleet, host, container),
  );
  await t.test("a plain connection with one end outside of the bridge is refused", () =>
    needsBothEnds(fleet, host, container),
  );
});
