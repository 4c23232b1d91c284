/** Services, nodes and locks in the dashboard, while they change, fail and die. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type AgentProcess, ask, RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser } from "playwright-core";
import { ConsulApi } from "../../consul/consul-api.ts";
import { withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { launchBrowser, NEEDS_CHROMIUM, visit } from "./visit.ts";

const PASSING = [{ ttlMs: 600_000, status: "passing" }] as const;
const HIDDEN_AFTER_MS = 60_000;

let browser: Browser;
let cluster: RegistryCluster;
let agent: AgentProcess;
let client: Client;
let consul: ConsulApi;

const open = (view: string, { apiAddress }: { apiAddress: string } = agent) =>
  visit(browser, `http://${apiAddress}/ui/#/${view}`);

async function addAgent(name: string): Promise<[AgentProcess, Client]> {
  const added = await cluster.addAgent(name);
  const own = createClient({ endpoints: [`http://${added.apiAddress}`], timeoutMs: 20_000 });
  await eventually(`${name} serves`, () => own.services.instancesOn(name));
  return [added, own];
}

async function staysAtInstance() {
  for (const id of ["shop-1", "shop-2", "shop-3"])
    await client.services.register("shop", { id, checks: PASSING });
  for (const id of ["shop-1", "shop-2"])
    await client.services.setMaintenance({ service: "shop", id }, "repair");
  await using ui = await open("services?service=shop");
  await ui.shows(/shop-1.*shop-2/s, "[aria-label=Instances]");
  assert.equal(await ui.page.getByRole("button", { name: /maintenance/ }).count(), 0);
  await ui.click("link", /^shop-1 edge/);
  await ui.click("button", "End maintenance…");
  await ui.click("button", "End maintenance");
  await ui.shows(/Instance shop-1\s+Begin maintenance/);
  await ui.click("button", "Begin maintenance…");
  await ui.enter("Reason", "  ");
  assert.equal(await ui.page.locator("dialog input:invalid").count(), 1);
  await ui.page.getByLabel("Reason").fill("half typed");
  await client.services.heartbeat({ service: "shop", id: "shop-3" }, { status: "critical" });
  await client.services.deregister({ service: "shop", id: "shop-1" });
  await ui.shows(/Instance edge\/shop-1\s+This instance is not registered/);
  assert.equal(await ui.page.getByLabel("Reason").inputValue(), "half typed");
}

async function plansFromNow() {
  for (const id of ["pay-1", "pay-2"]) await client.services.register("pay", { id });
  await using ui = await open("services?service=pay&instance=edge/pay-1");
  await ui.holdUpdates();
  await ui.shows(/2 instances/);
  await client.services.deregister({ service: "pay", id: "pay-2" });
  await ui.click("button", "Begin maintenance…");
  await ui.shows(/then has no instance that gets traffic/, "dialog");
  await ui.click("button", "Cancel");
  await ui.go("nodes?node=edge");
  await ui.shows(/What runs on it.*pay-1/s);
  const before = await ui.page.locator(".row.instance:not(:has-text('own API'))").count();
  await client.services.register("pay", { id: "pay-3" });
  await ui.click("button", "Begin maintenance…");
  await ui.shows(new RegExp(`It has ${before + 1} instances`), "dialog");
}

async function keepsOthersMaintenance() {
  await using ui = await open("nodes?node=edge");
  await ui.click("button", "Begin maintenance…");
  await client.services.setNodeMaintenance("edge", "new disk");
  await ui.enter("Reason", "mine");
  await ui.shows(/maintenance has changed meanwhile/, "dialog");
  await ui.click("button", "Cancel");
  await ui.shows(/Maintenance\s+new disk/);
  await ui.click("button", "End maintenance…");
  await ui.shows(/Reason\s+new disk/, "dialog");
  await ui.click("button", "End maintenance");
  await ui.shows(/State\s+up/);
}

async function reachesOldEvents() {
  await client.services.register("busy", { checks: PASSING });
  await client.services.heartbeat(
    { service: "busy", id: "busy" },
    { status: "critical", output: "x".repeat(1_000) },
  );
  await eventually("it fails", async () => (await client.services.show("busy")).critical === 1);
  await Promise.all(
    Array.from({ length: 110 }, async (_, at) => {
      await client.services.register("busy", { id: `other-${at}` });
      await client.services.deregister({ service: "busy", id: `other-${at}` });
    }),
  );
  await using ui = await open("services?service=busy&instance=edge/busy");
  await ui.shows(/\d\d:\d\d:\d\d/, ".check");
  await ui.shows(/These are the latest 50/);
  await ui.click("button", "Show more");
  await ui.shows(/critical\s+busy on edge/, ".events");
  const place = { Node: "outside", Address: "192.0.2.1" };
  await consul.ok("PUT catalog/register", {
    ...place,
    Check: { CheckID: "power", Name: "power", Status: "warning" },
  });
  await ui.go("nodes?node=outside");
  await ui.shows(/set by hand · warning since \d\d:.*check power is warning/s);
}

async function datesEachCheck() {
  const put = (...statuses: string[]) =>
    consul.ok("PUT catalog/register", {
      Node: "rack",
      Address: "192.0.2.2",
      Service: { Service: "store" },
      Checks: statuses.map((Status, at) => {
        return { Name: ["disk", "disk usage"][at], ServiceID: "store", Status };
      }),
    });
  const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
  const latestMs = async () => (await client.services.history({ service: "store" }))[0]?.atMs ?? 0;
  await put("passing", "passing");
  await put("critical", "critical");
  const failedMs = await latestMs();
  await using ui = await open("services?service=store&instance=rack/store");
  await eventually("the next second", () => Date.now() > failedMs + 1_000);
  await put("critical", "passing");
  const [failed, passed] = [failedMs, await latestMs()].map((ms) => clock.format(ms));
  await ui.shows(new RegExp(`critical since ${failed}.*passing since ${passed}`, "s"));
  await ui.shows(
    /critical\s+store on rack · check disk is still critical; check disk usage is passing\n.*critical\s+store on rack · check disk is critical; check disk usage is critical\n/s,
    ".events",
  );
}

async function promisesNoTraffic() {
  await client.services.register("idle", { checks: PASSING });
  await client.services.setMaintenance({ service: "idle", id: "idle" }, "repair");
  await using ui = await open("services?service=idle&instance=edge/idle");
  await client.services.setNodeMaintenance("edge", "new disk");
  await ui.click("button", "End maintenance…");
  await client.services.setNodeMaintenance("edge", undefined);
  await ui.shows(/still gets no traffic, because the node is in maintenance\./, "dialog");
  await ui.click("button", "Cancel");
  await ui.click("button", "End maintenance…");
  await ui.shows(/gets traffic again/, "dialog");
}

async function findsExactFirst() {
  // Those that only contain the address come first by name, and by their trouble.
  const put = (Node: string, Address: string, Service: string, Status: string) =>
    consul.ok("PUT catalog/register", {
      Node,
      Address,
      Service: { Service, Port: 80 },
      Check: { Name: Service, ServiceID: Service, Status },
    });
  await Promise.all([
    ...Array.from({ length: 10 }, (_, at) => put("far", "127.7.0.160", `a${at}`, "critical")),
    put("near", "127.7.0.1", "Платежи", "passing"),
    client.services.register("Ärzte"),
  ]);
  await using ui = await open("services?find=127.7.0.1");
  await ui.shows(/^Платежи.*a0/s, "[aria-label=Services]");
  await ui.enter(/^Name.* or tag/, "Ärzte");
  await ui.click("link", /^Ärzte/, "[aria-label=Services]");
  await ui.shows(/^Ärzte/, "[aria-label=Services] [aria-current]");
  await ui.go("nodes?find=127.7.0.1");
  await ui.shows(/^near.*far/s, "[aria-label=Nodes]");
  await ui.go("find?text=127.7.0.1");
  await ui.shows(/^Платежи.*a0/s, "[aria-label=Instances]");
  await Promise.all(["far", "near"].map((Node) => consul.ok("PUT catalog/deregister", { Node })));
}

async function findsAll() {
  for (const [id, address] of [
    ["far", "127.8.6.100"],
    ["near", "127.8.6.10"],
  ] as const)
    await client.services.register("mail", { id, address, port: 25 });
  await using ui = await open("services");
  await ui.enter(/^Name.* or tag/, " 127.8.6.10\u00a0");
  await ui.shows(/mail\s+2 passing\s+1 service/);
  assert.equal(await ui.page.locator("input:focus").count(), 1);
  await ui.click("link", /^mail/, "[aria-label=Services]");
  await ui.shows(/^near.*far/s, "[aria-label=Instances]");
  await client.lock("edge/upgrade", async ({ lease }) => {
    await ui.click("link", "Find");
    const label = /^Service, instance, address/;
    await ui.enter(label, " edge\t");
    await ui.shows(/Instances.*near.*Services.*mail.*Nodes\s+edge.*Locks.*edge\/upgrade/s);
    await ui.isAccessible();
    await ui.enter(label, BigInt(lease).toString(16).padStart(16, "0"));
    await ui.shows(new RegExp(`Lease ${lease}`));
    await ui.enter(label, "127.8.6.100:25");
    await ui.click("link", /^far mail/);
    await ui.shows(/Instance far/);
  });
}

async function ordersAndFits() {
  const idOf = (at: number) => `${"checkout-production-europe-west-".repeat(4)}${100 + at}`;
  await Promise.all(
    Array.from({ length: 40 }, (_, at) => client.services.register("long", { id: idOf(at) })),
  );
  await client.services.register("warned", { checks: [{ ttlMs: 600_000, status: "warning" }] });
  await consul.ok("PUT session/create", { Name: "n".repeat(200) });
  await using ui = await open(`services?service=long&instance=edge/${idOf(35)}`);
  await ui.shows(/warned.*long/s, "[aria-label=Services]");
  await ui.hasInSight("[aria-label=Instances] [aria-current] .name > :last-child");
  await ui.shows(/135$/, "[aria-label=Instances] [aria-current] .name > :last-child");
  await ui.go("nodes?node=node-1");
  await ui.shows(/What runs on it\s+No service/);
  await ui.go("leases");
  await ui.hasInSight("[aria-label='Leases that live'] tbody td:last-child");
}

async function endsStuckLock() {
  await Promise.all(Array.from({ length: 14 }, () => client.leases.grant(600_000)));
  const claim = async (id: string) => {
    await ask(agent, "/api/leases", { json: { id, ttl_ms: 600_000 } });
    await client.write(`jobs/stuck/${BigInt(id).toString(16)}`, "", { lease: id });
  };
  // In hex, the first has only digits.
  const [holder, waiter] = ["4660", "43981"] as const;
  for (const id of [holder, waiter]) await claim(id);
  await using ui = await open("leases");
  ui.expectFailedRequests();
  for (const [text, id] of [
    ["1234", holder],
    [" 000000000000abcd ", waiter],
  ] as const) {
    await ui.enter("Id of a lease or a session", text);
    await ui.shows(new RegExp(`Lease ${id}.*Remaining`, "s"));
    await ui.hasInSight("[aria-label='Keys of the lease']");
  }
  for (const text of ["stuck", "jobs/stuck/ "]) {
    await ui.enter(/^Name of a lock/, text);
    await ui.click("link", "jobs/stuck");
    await ui.shows(/holds\s+lease 4660.*\d\d:\d\d:\d\d.*waits\s+lease 43981/s, ".claims");
  }
  await ui.click("button", "End…");
  await ui.shows(/Revoke the lease 4660.*deletes 1 key.*jobs\/stuck\/1234/s, "dialog");
  await ui.click("button", "End");
  await ui.shows(/^holds\s+lease 43981/, ".claims");
}

const showsSemaphore = withPrograms(["consul"], async (stage) => {
  for (const _ of [1, 2, 3])
    stage.start("consul", ["lock", "-http-addr", agent.apiAddress, "-n", "2", "pool", "sleep 600"]);
  await using ui = await open("leases?lock=pool");
  await ui.shows(/^holds.*holds.*waits/s, ".claims");
  await ui.shows(/pool\s+semaphore of 3 sessions/, "[aria-label='Locks that are held']");
});

const showsVaultLocks = withPrograms(["vault"], async (stage) => {
  const { etcd, http } = await stage.startCaucus();
  const storages = [
    { consul: { address: http } },
    { etcd: { address: `http://${etcd}`, path: "/other/", ha_enabled: "true" } },
  ];
  await Promise.all(
    storages.map(async (storage) => initialize((await startVault(stage, storage)).api)),
  );
  await using ui = await open("leases?find=core/lock", { apiAddress: http });
  await ui.click("link", "/other/core/lock");
  await ui.shows(/^holds\s+lease \d+/, ".claims");
  await ui.click("link", "vault/core/lock");
  await ui.shows(/^holds\s+session/, ".claims");
  await ui.shows(/Clients of Consul that wait for a lock leave no trace/);
  await ui.click("button", "End…");
  await ui.shows(/Destroy the session Vault Lock on edge/, "dialog");
  await ui.click("button", "End");
  await ui.shows(/No lease or session holds a lock of exactly this name/);
});

async function showsHidden() {
  await eventually(
    "it is hidden",
    async () => (await client.services.show("cart")).instances.length === 1,
    3 * HIDDEN_AFTER_MS,
  );
  assert.deepEqual(await client.services.list({ prefix: "lonely" }), []);
  await using ui = await open("nodes?node=doomed");
  await ui.shows(/What runs on it\s+2 hidden\s+cart-2\s+cart.*hidden/s);
  await ui.click("link", /^cart-2 cart/);
  await ui.shows(/cart\s+1 hidden\s+1 passing/, "[aria-label=Services]");
  await ui.shows(/Instance cart-2.*clients are no longer told of it/s);
  await ui.shows(/^was passing.*passing from .* its node is down$/s, ".check");
  assert.equal(await ui.page.locator(".check .good").count(), 0);
  await ui.shows(/lonely\s+1 hidden/, "[aria-label=Services]");
  await ui.go("find?text=lonely");
  await ui.shows(/^lonely.*hidden/s, "[aria-label=Instances]");
}

async function saysCutOff() {
  await using ui = await open("nodes");
  await ui.shows(/node-1/);
  ui.expectFailedRequests();
  await cluster.members.node(1).kill();
  for (const page of ["Nodes", "Services", "Keys"]) {
    await ui.click("link", page);
    await ui.shows(/This node hears no leader/, "main.old");
  }
  await ui.go("find?text=4660");
  await ui.shows(/Leases\s+\S[^\n]*\.\s+Instances/);
  await cluster.members.node(1).start();
  await ui.shows(/^(?!.*hears no leader)/s, "main:not(.old)");
}

describe("services, nodes and locks in the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), RegistryCluster.start()]);
    const [edge, [doomed, atDoomed]] = await Promise.all([addAgent("edge"), addAgent("doomed")]);
    [agent, client] = edge;
    consul = new ConsulApi(agent);
    // Hiding takes a minute, which passes during the other tests.
    const checks = [{ ...PASSING[0], removeAfterMs: HIDDEN_AFTER_MS }];
    await atDoomed.services.register("cart", { id: "cart-2", checks });
    await atDoomed.services.register("lonely", { checks });
    await client.services.register("cart", { id: "cart-1" });
    await doomed.kill();
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("opens no instance by itself, and keeps a dialog whatever happens behind it", staysAtInstance);
  it("tells what maintenance does as of now, though the page is behind", plansFromNow);
  it("neither replaces nor ends a maintenance that its user has not seen", keepsOthersMaintenance);
  it(
    "dates a failure however much has happened since, and leads to older events",
    reachesOldEvents,
  );
  it("dates each check, and names all that change together and the one that fails", datesEachCheck);
  it("promises no traffic for the end of a maintenance while the node has one", promisesNoTraffic);
  it("lists an exact match first, in any script", findsExactFirst);
  it("finds an address, a node, a lock and a lease, whatever blanks are pasted", findsAll);
  it("sorts warnings up, scrolls to what is chosen, and fits long names", ordersAndFits);
  it("finds a lock by a part of its name and a lease in hex, and ends a holder", endsStuckLock);
  it("tells the holders of consul lock -n from the one that waits", showsSemaphore);
  it("shows the locks of Vault through both APIs, and ends one", showsVaultLocks);
  it("shows what ran on a node that has been dead for long", showsHidden);
  it("says on every page that its agent is cut off, until that ends", saysCutOff);
});
