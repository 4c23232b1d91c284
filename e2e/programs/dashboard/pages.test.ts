/** The pages of the dashboard against three members and an agent. The last tests take the cluster apart. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { eventually } from "@caucus/base/testing";
import { type AgentProcess, ask, RegistryCluster, runCommand } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser } from "playwright-core";
import { launchBrowser, NEEDS_CHROMIUM, visit } from "./visit.ts";

const HOSTILE = "<img src=x onerror=alert(1)>";

let browser: Browser;
let cluster: RegistryCluster;
let agent: AgentProcess;
let client: Client;

const open = (view: string, node: { apiAddress: string } = agent) =>
  visit(browser, `http://${node.apiAddress}/ui/#/${view}`);

async function showsCluster() {
  await using ui = await open("");
  const { leader, term } = await client.cluster();
  await ui.shows(
    new RegExp(`Healthy.*survives 1 more failure. Node ${leader} at .* leads in term ${term}`, "s"),
  );
  await ui.shows(
    new RegExp(`^${leader}\\s+leader\\s+127\\S+\\s+\\d+\\s+.* free\\s+\\d\\S+\\s+live`, "m"),
    "tbody",
  );
  await ui.shows(
    new RegExp(`Node ${leader} leads in term ${term}.*edge\\s+${agent.apiAddress}.*live`, "s"),
    ".halves",
  );
  await eventually("the plots show the writes", async () => {
    await client.write("counter", "1");
    assert.match(
      await ui.page.locator(".plots").innerText(),
      /Writes\s+[1-9].*Commit latency\s+\d.*Sync latency\s+\d/s,
    );
  });
  await ui.isAccessible();
  await ui.page.setViewportSize({ width: 380, height: 700 });
  await eventually("it fits a narrow screen", () =>
    ui.page.evaluate("document.documentElement.scrollWidth <= 380"),
  );
}

async function showsLoad() {
  const folder = `load/${HOSTILE}\u001b\u202e/`;
  for (const _ of [1, 2]) await client.write(`${folder}k`, "x".repeat(200_000));
  await using ui = await open("load");
  await ui.page.getByLabel("Sort by").selectOption("received");
  await ui.shows(/address:127.0.0.1\s+100 %/, "[aria-label=Callers]");
  await ui.click("link", "load/");
  await ui.shows(
    /^load\/<img src=x.*100 %\s+1\s+200 kB\s+1\s+200 kB/s,
    "[aria-label='Largest prefixes'] tbody",
  );
  await ui.shows(/Counted at \d\d:\d\d:\d\d/);
  await client.write(`${folder}k`, "x".repeat(200_000));
  await ui.shows(/^load\/<img src=x/, "[aria-label='Busiest prefixes'] tbody");
  assert.equal(await ui.page.locator("main img").count(), 0);
  assert.equal(await ui.page.locator("main .mark").count(), 4);
  await ui.isAccessible();
  await client.delete(`${folder}k`);
}

async function browsesKeys() {
  const values = {
    "app/config": '{"big":12345678901234567890}',
    "app/deep/er": "",
    [`app/${HOSTILE}`]: HOSTILE,
  };
  for (const [key, value] of Object.entries(values)) await client.write(key, value);
  await client.write("app/bytes", Uint8Array.of(0, 255));
  await using ui = await open("keys");
  await ui.shows(/Keys from \/set_kv are not listed here/, ".blank");
  await ui.click("link", "app/");
  await ui.shows(/^<img src=x onerror=alert\(1\)>\nbytes\nconfig\ndeep\/$/, ".long-list");
  await ui.click("link", HOSTILE);
  await ui.shows(/^<img src=x/, ".value");
  assert.equal(await ui.page.locator("main img").count(), 0);
  for (const key of ["ArrowDown", "Enter"]) await ui.page.keyboard.press(key);
  await ui.shows(/^00 ff$/, ".value");
  await ui.click("link", "config");
  await ui.shows(/^\{\n {2}"big": 12345678901234567890\n\}$/, ".value");
  await ui.isAccessible();
  await ui.page.goBack();
  await ui.shows(/^00 ff$/, ".value");
  await client.write("app/bytes", "live");
  await client.delete("app/deep/er");
  await ui.shows(/^live$/, ".value");
  await ui.shows(/config$/, ".long-list");
}

async function editsKeys() {
  await using ui = await open("keys?prefix=edit/");
  await ui.click("link", "New key");
  await ui.page.getByLabel("Key", { exact: true }).fill("edit/k");
  await ui.page.getByLabel("Value").fill("one");
  await ui.page.getByLabel("Edit as hex").click();
  await ui.click("link", "Services");
  await ui.shows(/^Services/);
  await ui.page.goBack();
  assert.equal(await ui.page.getByLabel("Value").inputValue(), "6f 6e 65");
  await ui.click("button", "Save");
  await ui.click("link", "Edit");
  await ui.page.getByRole("textbox", { name: "Value" }).fill("mine");
  await client.write("edit/k", "theirs");
  await ui.click("button", "Save");
  await ui.shows(/not saved.*Stored, at revision \d+\s+theirs\s+Yours\s+mine/s);
  assert.equal((await client.get("edit/k"))?.value, "theirs");
  await ui.isAccessible();
  await ui.click("button", "Replace it with mine…");
  await ui.click("button", "Replace it with mine");
  await ui.click("link", "History");
  await ui.shows(/Version 3.*− theirs\s+\+ mine.*Version 2.*− one\s+\+ theirs.*Version 1/s);
  await ui.click("button", "Put back…", "article:last-of-type");
  await ui.click("button", "Put back");
  await ui.shows(/Version 4.*− mine\s+\+ one/s, ".history");
  await ui.click("button", "Delete…");
  await client.write("edit/k", "again");
  await ui.click("button", "Delete");
  await ui.shows(/the key has changed meanwhile/, "dialog");
  await ui.shows(/Version\s+5/, ".facts");
  await ui.click("button", "Cancel");
  await ui.click("button", "Delete…");
  await ui.click("button", "Delete");
  await ui.shows(/This key does not exist/);
  assert.equal(await client.get("edit/k"), undefined);
  await ui.page.goto(ui.page.url().replace(/\?.*/, "?prefix=edit/k"));
  await ui.click("link", "Look for a deleted key of this name");
  await ui.shows(
    /Deleted at revision [\d,]+ · [\d-]{10} [\d:]{8}\.\d{3} [+-]\d\d:\d\d.*Version 5/s,
  );
  await ui.click("button", "Put back…");
  await ui.click("button", "Put back");
  await ui.shows(/Version\s+1/, ".facts");
  assert.equal((await client.get("edit/k"))?.value, "again");
  await ui.click("link", "History");
  await ui.shows(/Version 1.*had been deleted before this version.*Version 5/s, ".history");
}

async function deletesPrefix() {
  for (const key of ["old/a", "old/deep/b", "older"]) await client.write(key, "");
  const left = async () => (await client.list("old")).entries.map(({ key }) => key);
  await using ui = await open("keys?prefix=old/");
  await ui.click("button", "Delete all…");
  await ui.shows(/deletes 2 keys: all that begin with old\//, "dialog");
  await ui.isAccessible();
  await client.write("old/c", "");
  await ui.click("button", "Delete all");
  await ui.shows(/a key was added meanwhile/, "dialog");
  assert.equal((await left()).length, 4);
  await ui.click("button", "Cancel");
  await ui.click("button", "Delete all…");
  await ui.shows(/deletes 3 keys/, "dialog");
  await client.write("old/c", "changed");
  await ui.click("button", "Delete all");
  await ui.shows(/No key begins with this./);
  assert.deepEqual(await left(), ["older"]);
}

async function showsNodes() {
  const local = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  const checks = [{ ttlMs: 600_000, status: "passing", notes: `runbook ${HOSTILE}` }] as const;
  await local.services.register("queue", { id: "q1", port: 5_672, checks });
  await using ui = await open("nodes");
  await ui.click("link", /^edge/);
  await ui.shows(/Node edge.*State\s+up.*What runs on it.*q1\s+queue\s+\S+:5672\s+passing/s);
  await ui.click("button", "Begin maintenance…");
  await ui.page.getByLabel("Reason").fill(HOSTILE);
  await ui.click("button", "Begin maintenance");
  await ui.shows(/edge\s+maintenance.*Maintenance\s+<img src=x.*:5672\s+maintenance/s);
  assert.deepEqual(await local.discover("queue"), []);
  assert.equal(await ui.page.locator("main img").count(), 0);
  await ui.isAccessible();
  await ui.click("link", /^q1 queue/);
  await ui.shows(/^runbook <img src=x/, ".notes");
  await ui.click("link", "edge", ".facts");
  await ui.click("button", "End maintenance…");
  await ui.click("button", "End maintenance");
  await ui.shows(/State\s+up/);
  assert.equal((await local.discover("queue")).length, 1);
  await ui.page.getByLabel("Name, address or meta").fill("EDG");
  await ui.page.keyboard.press("Enter");
  await ui.shows(/^1 node$/, "footer");
}

async function showsServices() {
  const local = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  for (const id of ["w1", "w2", "w3"]) {
    await local.services.register("web", {
      id,
      port: 80,
      tags: [HOSTILE],
      checks: [{ ttlMs: 600_000, status: "passing" }],
    });
  }
  await using ui = await open("services");
  await ui.click("link", "web 3 passing");
  await local.services.heartbeat(
    { service: "web", id: "w2" },
    { status: "critical", output: HOSTILE },
  );
  await local.services.deregister({ service: "web", id: "w3" }, { reason: "scaled down" });
  await ui.click("link", /^w2 edge/);
  await ui.shows(
    /web\s+1 critical\s+1 passing.*Instance w2.*critical.*<img src=x.*removed\s+w3 on edge · scaled down/s,
  );
  assert.equal(await ui.page.locator("main img").count(), 0);
  await ui.click("link", /^w1 edge/);
  await ui.shows(/Instance w1/);
  await ui.click("button", "Begin maintenance…");
  await ui.shows(/no instance that gets traffic/, "dialog");
  await ui.page.getByLabel("Reason").fill("new disk");
  await ui.click("button", "Begin maintenance");
  await ui.shows(/Maintenance\s+new disk/);
  assert.deepEqual(await local.discover("web"), []);
  await ui.isAccessible();
}

async function hidesDefaultService() {
  await eventually(
    "the agent announces it",
    async () => (await client.discover("api_gateway")).length > 0,
  );
  await using ui = await open("services");
  await ui.shows(/(no|\d) service.*node edge/s);
  assert.doesNotMatch(await ui.page.locator("main").innerText(), /api_gateway|caucus-announced/);
  await ask(agent, `/update_service?service_type=api_gateway&host=${agent.apiAddress}`);
  await ui.shows(/api_gateway\s+\d passing.*api_gateway \(announced by gossip\) on edge/s);
}

async function showsAddressAsText() {
  const address = "grpc://127.0.0.1:9000?<b>a</b>";
  await using _ = await client.register("by-url", { address, port: 9_000 });
  await using ui = await open("services?service=by-url");
  await ui.shows(/grpc:\/\/127.0.0.1:9000\?<b>a<\/b>, port 9000/);
}

async function opensSwagger() {
  await using ui = await visit(browser, `http://${agent.apiAddress}/docs/`);
  const route = await ui.page.locator(".opblock").first().boundingBox();
  assert.ok(route !== null && route.y + route.height < 800, `the first route is at ${route?.y}`);
}

async function searchesServices() {
  const local = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  // More tags than the list of services has for one service.
  await Promise.all(
    [0, 1, 2].map((place) => {
      const tags = Array.from({ length: 30 }, (_, at) => `customer=c${89 - 30 * place - at}`);
      return local.services.register("site", { id: `site-${place}`, port: 8_000 + place, tags });
    }),
  );
  await using ui = await open("services");
  const services = "Name, instance, address or tag";
  await ui.enter(services, "customer=c8");
  await ui.shows(/1 service/);
  await ui.click("link", /^site/);
  await ui.shows(/2 of 3 instances/);
  await ui.enter(services, "CUSTOMER=c0");
  await ui.page.locator("[href$='match=CUSTOMER%3Dc0']").click();
  await ui.shows(/site-2.*1 of 3 instances/s);
  await ui.enter("Id, node, address or tag", ":8001");
  await ui.click("link", /^site-1/);
  await ui.click("button", "Begin maintenance…");
  await ui.shows(/Instance site-1 on the node edge .* keeps 2 other instances/, "dialog");
  await ui.click("button", "Cancel");
  await ui.enter("Id, node, address or tag", "");
  await ui.shows(/^site-0.*site-1.*site-2/s, "[aria-label=Instances]");
  await ui.enter(services, "customer=c90");
  await ui.shows(/No service that you may discover has this text/);
}

async function datesOutputs() {
  const local = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  await local.services.register("db", { checks: [{ ttlMs: 600_000, status: "passing" }] });
  await local.services.heartbeat(
    { service: "db", id: "db" },
    { status: "critical", output: "disk is full" },
  );
  await using ui = await open("services?service=db&instance=edge/db");
  await ui.shows(/critical since \d\d:\d\d:\d\d.*when it became critical.*disk is full/s, ".check");
}

async function marksUnseen() {
  const odd = (text: string) => `${text}\u200b${text}`;
  const local = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  await local.services.register("odd", {
    id: odd("id"),
    tags: [odd("tag")],
    meta: { name: odd("meta") },
    checks: [{ name: odd("check"), notes: odd("note"), ttlMs: 600_000, status: "passing" }],
  });
  const instance = { service: "odd", id: odd("id") };
  await local.services.heartbeat(instance, { status: "critical", output: odd("output") });
  await local.services.setMaintenance(instance, odd("reason"));
  for (const key of ["odd/port", "odd/port ", `odd/${odd("key")}`])
    await client.write(key, odd("old"));
  await client.write("odd/port", odd("new"));
  await using ui = await open("services?service=odd");
  await ui.page.locator(".row.instance").click();
  /** Without its marks, the page must have no such character left. */
  const marks = async (...words: readonly string[]) => {
    for (const word of words) await ui.shows(new RegExp(`${word}\\s*\u200b\\s*${word}`));
    const rest = await ui.page.evaluate(`{
      const copy = document.body.cloneNode(true);
      for (const mark of copy.querySelectorAll(".mark")) mark.remove();
      copy.textContent;
    }`);
    assert.doesNotMatch(String(rest), /\u200b/);
  };
  await marks("id", "tag", "meta", "check", "note", "output", "reason");
  await ui.page.evaluate('location.hash = "#/keys?prefix=odd/&key=odd/port"');
  await marks("key", "new");
  assert.equal(await ui.page.locator(".value pre").textContent(), odd("new"));
  await ui.click("link", "History");
  await marks("old", "new");
  await ui.isAccessible();
  await ui.click("link", /^port ?SP$/);
  await ui.page.waitForURL(/key=odd\/port\+$/);
}

async function keepsLineEnds() {
  await client.write("win", "a=1\r\nb=2\r\n");
  await using ui = await open("keys?key=win&view=edit");
  const field = ui.page.getByRole("textbox", { name: "Value" });
  assert.equal(await field.inputValue(), "a=1\nb=2\n");
  await field.fill("a=1\nb=2\nc=3\n");
  await ui.click("button", "Save");
  await ui.shows(/Version\s+2/, ".facts");
  assert.equal((await client.get("win"))?.value, "a=1\r\nb=2\r\nc=3\r\n");
}

async function namesAgents() {
  // This name is no DNS label, so the registry makes one from the agent's address.
  const other = await cluster.addAgent("rack:7");
  const name = await eventually("its name", async () => {
    const answer = await ask(other, "/api/registry/self");
    assert.equal(answer.status, 200);
    return Object(answer.body).name;
  });
  await using ui = await open("cluster", other);
  await ui.shows(new RegExp(`${name}\\s+rack:7`), "[aria-label=Agents]");
  assert.doesNotMatch(await ui.page.locator("[aria-label=Agents]").innerText(), /node-\d/);
  await ui.shows(new RegExp(`^agent ${name} `), ".who");
}

async function showsLocks() {
  const stop = new AbortController();
  await client.elect("jobs/nightly", "first", async ({ lease }) => {
    const waiting = client
      .elect("jobs/nightly", "second", () => {}, { signal: stop.signal })
      .catch(() => {});
    await using ui = await open("leases");
    await ui.shows(
      new RegExp(`jobs/nightly\\s+${lease}\\s+1.*${lease}\\s+\\d+ s\\s+\\d+ s\\s+1`, "s"),
    );
    await ui.click("link", "jobs/nightly");
    await ui.shows(new RegExp(`holds\\s+lease ${lease} first.*waits\\s+lease \\d+ second`, "s"));
    await ui.click("link", lease);
    await ui.shows(/Remaining\s+\d+ s.*jobs\/nightly\/[0-9a-f]+/s);
    await ui.isAccessible();
    stop.abort();
    await waiting;
  });
}

/** Saving a key keeps its holder and its flags. */
async function showsHolder(id: string) {
  await using ui = await open("keys?key=vault/lock&view=edit");
  await ui.page.locator("textarea").fill('{"a":1}');
  await ui.click("button", "Save");
  await ui.shows(new RegExp(`Version\\s+2.*Held by session\\s+${id}\\s+Flags\\s+42`, "s"));
}

async function destroysSession() {
  const put = async (path: string, body: object) => {
    const init = { method: "PUT", body: JSON.stringify(body) };
    return Object(await (await fetch(`http://${agent.apiAddress}/v1/${path}`, init)).json());
  };
  const { ID: id } = await put("session/create", { Name: HOSTILE, LockDelay: "5s" });
  await put(`kv/vault/lock?acquire=${id}&flags=42`, {});
  await showsHolder(id);
  await using ui = await open("leases?lock=vault/lock");
  await ui.shows(/holds\s+session <img src=x.* on edge.*vault\/lock/s, ".claims");
  await ui.shows(
    /session <img src=x.*\s+on edge\s+none\s+no limit\s+1/,
    "[aria-label='Leases that live']",
  );
  await ui.page.getByLabel("Id of a lease or a session").fill(id);
  await ui.page.keyboard.press("Enter");
  await ui.shows(
    new RegExp(`Session ${id}.*Node\\s+edge\\s+Checks\\s+serfHealth.*vault/lock`, "s"),
  );
  await ui.isAccessible();
  await ui.click("button", "Destroy…");
  await ui.shows(/<img src=x.* releases 1 key.* for 5 s/s, "dialog");
  assert.equal(await ui.page.locator("main img").count(), 0);
  ui.expectFailedRequests();
  await ui.click("button", "Destroy");
  await ui.shows(/This lease or session has ended/);
  const [{ Session }] = Object(
    await (await fetch(`http://${agent.apiAddress}/v1/kv/vault/lock?consistent`)).json(),
  );
  assert.equal(Session, undefined);
}

async function operates() {
  const { label } = await cluster.members.leader();
  const next = (label % 3) + 1;
  await using ui = await open("operations");
  await ui.click("button", "Make leader…", `tbody tr:nth-child(${next})`);
  await ui.shows(
    /Afterwards: 3 voters, 3 answering. The cluster survives 1 more failure/,
    "dialog",
  );
  await ui.isAccessible();
  ui.expectFailedRequests();
  await ui.click("button", "Make leader");
  await ui.shows(/leader/, `tbody tr:nth-child(${next}) .badge`);
  assert.equal((await cluster.members.leader()).label, next);
  await ui.click("button", "Download a backup…");
  const [download] = await Promise.all([
    ui.page.waitForEvent("download"),
    ui.click("button", "Download a backup"),
  ]);
  assert.equal(
    (await runCommand(["backup", "verify", "-"], { stdin: await readFile(await download.path()) }))
      .code,
    0,
  );
}

async function outlastsLeader() {
  const leader = await cluster.members.leader();
  await using ui = await open("cluster", leader);
  await ui.shows(/Healthy/);
  await ui.shows(/^node \d/, ".who");
  await using other = await open("cluster", leader);
  await other.shows(/^node \d/, ".who");
  ui.expectFailedRequests();
  other.expectFailedRequests();
  await leader.kill();
  await ui.shows(/This node does not respond. What you see is old.*Healthy/s, "main.old");
  await cluster.members.leader();
  await other.click("link", /^node \d$/, ".lost");
  await other.shows(
    new RegExp(
      `Degraded\\s+The next failure of a voter stops writes.*${leader.label}\\s+voter, silent`,
      "s",
    ),
  );
  await other.click("link", "Operations");
  await other.click("button", "Remove…", "tr:has(.lead)");
  await other.shows(/too few voters would respond/, "dialog");
  await leader.start();
  await ui.shows(/^(?!.*does not (answer|respond)).*Healthy/s, "main:not(.old)");
}

async function leadsFromAgent() {
  const doomed = await cluster.addAgent("doomed");
  const own = createClient({ endpoints: [`http://${doomed.apiAddress}`] });
  await eventually("it knows a member", async () =>
    (await own.members()).some(({ rpcAddress, state }) => rpcAddress && state === "live"),
  );
  await using ui = await visit(browser, `http://${doomed.apiAddress}/ui/`, { failsAtOnce: true });
  await ui.shows(/^agent/, ".who");
  await doomed.kill();
  await ui.click("link", /^node \d$/, ".lost");
  await ui.shows(/^node \d/, ".who");
}

async function changesMembers() {
  const node = await cluster.members.add({ label: 4, flags: [] });
  await node.start();
  await client.addLearner(4, { rpcAddress: node.rpcAddress, wait: true, timeoutMs: 30_000 });
  await using ui = await open("operations", await cluster.members.leader());
  await ui.click("button", "Promote…");
  await ui.shows(/Afterwards: 4 voters, 4 answering/, "dialog");
  await ui.click("button", "Promote");
  await ui.shows(/^4\s+voter/, "tbody tr:nth-child(4)");
  await ui.click("button", "Remove…", "tbody tr:nth-child(4)");
  await ui.click("button", "Remove");
  await eventually("it is gone", async () => (await ui.page.locator("tbody tr").count()) === 3);
  await using removed = await visit(browser, `http://${node.apiAddress}/ui/`, {
    failsAtOnce: true,
  });
  await removed.shows(/This node was removed/);
  await ui.click("link", "Cluster");
  await ui.shows(
    /Node 4 has been removed.*Node 4 has become a voter.*Node 4 has become a learner/s,
  );
}

async function losesQuorum() {
  const [survivor, ...others] = cluster.members.nodes;
  await client.write("left", "behind");
  await using ui = await open("keys?key=left", survivor);
  await ui.shows(/^behind$/, ".value");
  ui.expectFailedRequests();
  await Promise.all(others.filter(({ isRunning }) => isRunning).map((node) => node.kill()));
  await ui.click("link", "Cluster");
  await ui.shows(/No quorum/);
  await ui.shows(/changes fail.$/, ".lost");
  await ui.page.goBack();
  await ui.shows(/may be old.*behind/s);
}

async function servesFiles() {
  const get = (path: string, headers = {}) =>
    fetch(`http://${agent.apiAddress}${path}`, { headers });
  const files = await Promise.all(
    ["", "/app.js", "/app.css", "/icon.svg"].map((name) => get(`/ui${name}`)),
  );
  for (const { headers } of files)
    assert.match(
      `${headers.get("content-security-policy")}`,
      /^default-src 'none'; script-src 'self';/,
    );
  const sizes = await Promise.all(
    files.map(async (file) => gzipSync(await file.arrayBuffer()).length),
  );
  assert.ok(sizes.reduce((sum, bytes) => sum + bytes) <= 150_000, `${sizes}`);
  assert.equal(
    (await get("/ui/app.js", { "if-none-match": files[1]?.headers.get("etag") })).status,
    304,
  );
  assert.equal(Object(await (await get("/")).json()).links.dashboard, "/ui");
  await using ui = await visit(browser, "about:blank");
  ui.expectFailedRequests();
  await ui.page.route("http://other.test/", (route) =>
    route.fulfill({ contentType: "text/html", body: "" }),
  );
  for (const [path, status] of [
    ["/ui", 200],
    ["/ui/app.js", 403],
    ["/api/cluster", 403],
    ["/ui/?x", 403],
  ] as const) {
    await ui.page.goto("http://other.test/");
    const answered = ui.page.waitForResponse(
      (answer) => answer.url().includes(agent.apiAddress) && answer.status() !== 302,
    );
    await ui.page.evaluate(`location.href = "http://${agent.apiAddress}${path}"`);
    assert.equal((await answered).status(), status, path);
    await ui.page.waitForURL(/127/);
  }
}

describe("the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), RegistryCluster.start({ size: 3 })]);
    agent = await cluster.addAgent("edge");
    client = createClient({
      endpoints: cluster.members.nodes.map(({ apiAddress }) => `http://${apiAddress}`),
      timeoutMs: 20_000,
    });
    await eventually(
      "the agent serves",
      async () => (await fetch(`http://${agent.apiAddress}/api/registry/nodes/edge`)).ok,
    );
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("is small, strict, and all that a foreign page may link to", servesFiles);
  it("shows the cluster as the API tells it, also at an agent", showsCluster);
  it(
    "lists the service that nodes announce by default only once it is chosen",
    hidesDefaultService,
  );
  it("shows an address that is a URL as it was given", showsAddressAsText);
  it("has Swagger UI beside it, whose first screen shows a route", opensSwagger);
  it("shows the busiest and the largest prefixes, whatever their names hold", showsLoad);
  it("shows keys as a tree and as text, live, and goes back", browsesKeys);
  it("creates, edits, restores and deletes only what its user has seen", editsKeys);
  it("deletes a prefix, but no more keys than it has announced", deletesPrefix);
  it("shows what runs on a node, its maintenance, and the notes of checks", showsNodes);
  it("shows a failing service, why an instance left, and maintenance", showsServices);
  it("finds every tag, narrows the instances, and names the one to maintain", searchesServices);
  it("says from when the output of a check is", datesOutputs);
  it("marks what can't be seen in keys, values and all texts of an instance", marksUnseen);
  it("edits a text with CRLF as text, and keeps its line ends", keepsLineEnds);
  it("shows an agent under its name in the registry", namesAgents);
  it("shows who holds a lock, who waits, and their leases", showsLocks);
  it("shows a session of Consul with its keys, and destroys it", destroysSession);
  it("hands over leadership and downloads a backup, after saying what that means", operates);
  it("says when its leader is killed, leads to another member, and recovers", outlastsLeader);
  it("leads to a member when its agent is killed", leadsFromAgent);
  it("promotes and removes a member", changesMembers);
  it("shows a key from its own copy when the quorum is gone", losesQuorum);
});
