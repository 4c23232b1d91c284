/** The dashboard on both sides of a partition between the members of a cluster with a secret. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  FAULTY_MACHINES,
  type NodeProcess,
  RegistryCluster,
  setFaults,
} from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import type { Browser } from "playwright-core";
import { launchBrowser, NEEDS_CHROMIUM, visit } from "./visit.ts";

const CUT_OFF = { isCutOff: true, dropsDatagrams: true };

let browser: Browser;
let cluster: RegistryCluster;
let token: string;

async function open(view: string, { apiAddress }: NodeProcess) {
  const ui = await visit(browser, `https://${apiAddress}/ui/#/${view}`, { failsAtOnce: true });
  await ui.enter("Password, token or JWT", token);
  return ui;
}

async function showsBothSides() {
  const { members } = cluster;
  const lost = await members.leader();
  const other = members.node((lost.label % 3) + 1);
  await using minority = await open("cluster", lost);
  await using majority = await open("cluster", other);
  for (const ui of [minority, majority]) await ui.shows(/survives 1 more failure/, ".verdict");
  await setFaults(lost, CUT_OFF);

  const leader = await members.leader(members.nodes.filter((node) => node !== lost));
  assert.equal((await ask(other, "/api/write", { json: { key: "k", value: "" } })).status, 200);
  await majority.shows(
    new RegExp(
      `^Degraded.*Node ${leader.label} at \\S+ leads.*${lost.label}\\s+voter, silent`,
      "ms",
    ),
  );
  await minority.shows(
    /^No quorum in reach\s+This node reaches 1 of 3 voters, and needs 2. The others may still work/,
    ".verdict",
  );
  assert.doesNotMatch(await minority.page.locator("main").innerText(), /writes stop|recover/i);
  await minority.click("link", "Operations");
  await minority.click("button", "Remove…");
  await minority.shows(
    /No change can be made from here.*Look at the other members first/,
    "dialog",
  );
  await minority.click("button", "Cancel");
  await minority.click("link", "Cluster");

  await setFaults(lost, {});
  for (const ui of [minority, majority]) {
    await ui.shows(/^Healthy/, "main:not(.old) .verdict");
    const events = await ui.page.locator(".events span").allInnerTexts();
    assert.match(events[0] ?? "", /leads in term/);
    assert.deepEqual(events, [...new Set(events)]);
  }
}

async function namesSecret() {
  await using ui = await open("operations", cluster.members.node(1));
  await ui.shows(/To add a member, start it with caucus node [^.]* --secret-file FILE/);
}

async function tellsHowToForce() {
  const leader = await cluster.members.leader();
  const [doomed, lost] = cluster.members.nodes.filter((node) => node !== leader);
  assert.ok(doomed && lost);
  await using ui = await open("operations", leader);
  await ui.shows(/survives 1 more failure/);
  await ui.click("button", "Remove…", `tr:has(th:text-is("${doomed.label}"))`);
  await setFaults(lost, CUT_OFF);
  await ui.click("button", "Remove");
  await ui.shows(
    new RegExp(`nothing could be committed.*caucus cluster remove ${doomed.label} --force`),
    "dialog",
  );
}

describe("a partition in the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([
      launchBrowser(),
      RegistryCluster.start({ size: 3, secret: createSecret(), ...FAULTY_MACHINES }),
    ]);
    const json = { name: "operator", roles: ["admin"] };
    token = await eventually("a token", async () => {
      const { body } = await ask(cluster.members.node(1), "/api/auth/tokens", { json });
      return Object(body).token ?? assert.fail(JSON.stringify(body));
    });
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("says on each side what that side can know, until the partition ends", showsBothSides);
  it("names the secret in its advice for adding a member", namesSecret);
  it("names the command that forces a change which the cluster has refused", tellsHowToForce);
});
