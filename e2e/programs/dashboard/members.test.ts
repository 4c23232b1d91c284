/** Changes of the members in the dashboard, with slow answers and without a quorum. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type NodeProcess, RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser, Route } from "playwright-core";
import { launchBrowser, NEEDS_CHROMIUM, visit } from "./visit.ts";

let browser: Browser;
let cluster: RegistryCluster;
let client: Client;

const open = (view: string, outsider?: NodeProcess) =>
  visit(browser, `http://${(outsider ?? cluster.members.node(1)).apiAddress}/ui/#/${view}`, {
    failsAtOnce: outsider !== undefined,
  });
const rowOf = (id: number) => `tr:has(th:text-is("${id}"))`;

async function start(
  label: number,
  how: string,
  ...flags: readonly string[]
): Promise<NodeProcess> {
  const node = await cluster.members.add({
    label,
    flags: [how, cluster.members.node(1).apiAddress, ...flags],
  });
  await node.start();
  return node;
}

async function isHealthyWithStandby() {
  // A node that joins later gets the log before and after these in separate messages.
  for (const _ of [1, 2]) await client.write("large", "x".repeat(1_000_000));
  await start(2, "--join", "--standby");
  await using ui = await open("cluster");
  await ui.shows(/^Healthy.*Node 2 is a learner: it is a standby/s, ".verdict");
  await ui.click("link", "Operations");
  await ui.shows(/standby\s+\S+\s+Remove…$/, rowOf(2));
}

async function addsWaitingNode() {
  await client.setMembershipPolicy({ automatic: false });
  const node = await start(3, "--seed");
  {
    await using own = await open("cluster", node);
    await own.shows(/^No cluster yet/, ".verdict");
    assert.equal(await own.page.locator(".findings li").count(), 0);
  }
  await using ui = await open("cluster");
  await ui.shows(/not members.*3\s+not added.*Agents\s+This node knows of none/s);
  await ui.click("link", "Operations");
  for (const [label, role] of [
    ["Add", "learner"],
    ["Promote", "voter"],
    ["Demote", "learner"],
  ] as const) {
    await ui.click("button", `${label}…`, rowOf(3));
    await ui.click("button", label);
    await ui.shows(new RegExp(`^3\\s+${role}\\s`), rowOf(3));
    await cluster.members.ready();
  }
  await ui.isAccessible();
}

async function plansFromNow() {
  await using ui = await open("operations");
  await ui.holdUpdates();
  await ui.shows(/^3\s+learner\s/, rowOf(3));
  await eventually("it votes", () => client.promote(3));
  await ui.click("button", "Remove…", rowOf(2));
  await ui.shows(/Afterwards: 2 voters/, "dialog");
  await ui.click("button", "Cancel");
  await client.demote(3);
  await ui.click("button", "Demote…", rowOf(3));
  await ui.shows(/The members have changed/, "dialog");
}

async function sendsOnce() {
  await using ui = await open("operations");
  ui.expectFailedRequests();
  const held: Route[] = [];
  await ui.page.route(/remove-member/, (route) => void held.push(route));
  const removeAndLeave = async (count: number) => {
    await ui.click("link", "Operations");
    await ui.click("button", "Remove…", rowOf(3));
    await ui.click("button", "Remove");
    await eventually("the request", () => held.length === count);
    await ui.page.keyboard.press("Escape");
    await ui.click("link", "Keys");
  };
  await removeAndLeave(1);
  const json = { code: "no_leader", detail: "no leader is known", outcome: "not_applied" };
  await held[0]?.fulfill({ status: 503, json });
  await ui.shows(/Remove node 3\?.*Nothing was changed/s, ".late");
  assert.deepEqual([held.length, (await client.cluster()).members.length], [1, 3]);
  await ui.click("button", "Dismiss");
  await removeAndLeave(2);
  await ui.shows(/can't be withdrawn/, ".late");
  await held[1]?.continue();
  await ui.shows(/Remove node 3\?\s+This was done/, ".late");
  await ui.isAccessible();
}

async function showsRemoved() {
  await using own = await open("operations", cluster.members.node(3));
  await own.shows(/This node was removed.*node 1/s);
  assert.equal(await own.page.locator("main button").count(), 0);
  await own.shows(/caucus rejoin --discard-data/);
  await using ui = await open("cluster");
  await ui.shows(/not members.*3\s+removed.*Agents\s+This node knows of none/s);
  await ui.click("link", "Operations");
  await ui.shows(/caucus rejoin --discard-data/);
}

async function namesSilentLearner() {
  await cluster.members.node(2).kill();
  await using ui = await open("cluster");
  await ui.shows(/^Degraded.*Learner 2 does not respond/s, ".verdict");
}

async function listsNoOldChange() {
  // After this restart, nobody remembers what has happened to the nodes 2 and 3.
  const first = cluster.members.node(1);
  await first.kill();
  await first.start();
  await cluster.members.ready([first]);
  await cluster.members.ready([await start(4, "--join")]);
  await using ui = await open("cluster");
  await ui.shows(/^4\s+learner\s/, rowOf(4));
  await ui.shows(/Node 4 has become a learner/, ".events");
  assert.doesNotMatch(await ui.page.locator(".events").innerText(), /Node [23]/);
}

async function offersNothingWithoutQuorum() {
  const node = cluster.members.node(4);
  await eventually("it votes", () => client.promote(4));
  await using ui = await open("operations");
  await ui.shows(/^4\s+voter\s/, rowOf(4));
  ui.expectFailedRequests();
  await node.kill();
  await ui.shows(/This node reaches 1 of 2 voters.*may still work/);
  for (const label of ["Make leader", "Remove"]) {
    await ui.click("button", `${label}…`, rowOf(4));
    await ui.shows(/No change can be made from here.*Look at the other members first/, "dialog");
    assert.ok(await ui.page.locator("dialog .primary").isDisabled());
    await ui.click("button", "Cancel");
  }
  await ui.click("link", "Cluster");
  await ui.shows(/^No quorum/, ".verdict");
  assert.doesNotMatch(await ui.page.locator(".verdict").innerText(), /should follow soon/);
}

describe("the members in the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([
      launchBrowser(),
      RegistryCluster.start({ flags: ["--settle-ms=0"] }),
    ]);
    const endpoints = [`http://${cluster.members.node(1).apiAddress}`];
    client = createClient({ endpoints, timeoutMs: 20_000 });
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("is healthy with a standby, and offers it no vote", isHealthyWithStandby);
  it("adds a node that waits, promotes it, and undoes that", addsWaitingNode);
  it("plans a change from the members as they are, though the page is behind", plansFromNow);
  it("sends a change once, and shows its outcome after the dialog was left", sendsOnce);
  it("takes a removed node neither for an agent nor for a member", showsRemoved);
  it("says that a learner is why the cluster is degraded", namesSilentLearner);
  it("lists no old change as new when a node that joins reads the log", listsNoOldChange);
  it("promises no change without a quorum", offersNothingWithoutQuorum);
});
