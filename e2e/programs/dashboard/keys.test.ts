/** The keys in the dashboard, with drafts left open, long lists, lost answers and other writers. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { launchBrowser, NEEDS_CHROMIUM, PHONE, type Visit, visit } from "./visit.ts";

let browser: Browser;
let cluster: RegistryCluster;
let client: Client;

const open = (view: string, options?: BrowserContextOptions) =>
  visit(browser, `http://${cluster.members.node(1).apiAddress}/ui/#/${view}`, options);
const field = ({ page }: Visit) => page.getByRole("textbox", { name: "Value" });
const stored = async (key: string) => (await client.get(key))?.value;
const becomes = (key: string, value: string | undefined) =>
  eventually(`${key} is ${value}`, async () => assert.equal(await stored(key), value));

async function fill(prefix: string, count: number): Promise<void> {
  const keys = Array.from({ length: count }, (_, at) => prefix + `${at}`.padStart(4, "0"));
  await Promise.all(keys.map((key) => client.write(key, "v")));
}

async function putsBack(ui: Visit, version: number, says: RegExp): Promise<void> {
  await ui.click("button", "Put back…", `article:has(h3:text-is("Version ${version}"))`);
  await ui.shows(says, "dialog");
  await ui.click("button", "Put back");
  await ui.page.locator("dialog").waitFor({ state: "detached" });
}

async function keepsDraftsApart() {
  await client.write("d/db", "prod-db");
  await using ui = await open("keys?prefix=d/db");
  await ui.click("link", "New key");
  await ui.page.getByLabel("Key", { exact: true }).fill("d/db-staging");
  await field(ui).fill("staging");
  await ui.click("link", "db");
  await ui.click("link", "Edit");
  await field(ui).fill("edited");
  await ui.click("button", "Save");
  await ui.shows(/Version\s+\d/, ".facts");
  assert.deepEqual([await stored("d/db"), await stored("d/db-staging")], ["edited", undefined]);
  await ui.click("link", "Edit");
  await field(ui).fill("left open");
  await ui.click("link", "new key d/db-staging");
  await ui.shows(/This is your unsaved text/);
  assert.equal(await field(ui).inputValue(), "staging");
  await ui.page.getByLabel("Key", { exact: true }).fill("d/db");
  await ui.click("button", "Save");
  await ui.shows(/this key exists already/);
  assert.equal(await stored("d/db"), "edited");
}

async function asksBeforeLosing() {
  await client.write("typed", "old");
  await using ui = await open("keys?key=typed&view=edit");
  await field(ui).pressSequentially("new ");
  const asked: string[] = [];
  ui.page.on("dialog", (dialog) => dialog.dismiss().then(() => asked.push(dialog.type())));
  await ui.page.evaluate("setTimeout(() => location.reload())");
  await eventually("the browser asks", () => asked.includes("beforeunload"));
  await ui.click("button", "Discard…");
  await ui.click("button", "Cancel", "dialog");
  assert.match(await field(ui).inputValue(), /new /);
  await ui.click("button", "Discard…");
  await ui.click("button", "Discard");
  await ui.shows(/^old$/, ".value");
  await ui.page.reload();
  assert.equal(asked.length, 1);
}

async function showsLastVersion() {
  await client.write("gone", "v1");
  await client.write("gone_backup", "");
  await using ui = await open("keys?prefix=gone&key=gone");
  await ui.shows(/^v1$/, ".value");
  ui.expectFailedRequests();
  await ui.page.context().setOffline(true);
  for (const value of ["v2", "v3"]) await client.write("gone", value);
  await client.delete("gone");
  await ui.page.context().setOffline(false);
  await ui.shows(/^Version 3/, ".history");
  await ui.go("keys?prefix=gone");
  await ui.click("link", /^look for a deleted key/i);
  await putsBack(ui, 3, /v3/);
  assert.equal(await stored("gone"), "v3");
}

async function restoresAsItWas() {
  const { id: lease } = await client.leases.grant(600_000);
  await client.write("as", '{"a":1}', { flags: "7" });
  await client.write("as", '{ "a": 1 }', { lease });
  await using ui = await open("keys?key=as&view=history");
  await putsBack(ui, 1, /Put version 1/);
  const attached = async () => {
    const { flags, lease: its } = (await client.get("as")) ?? {};
    return [flags, its];
  };
  assert.deepEqual(await attached(), ["7", undefined]);
  await putsBack(
    ui,
    2,
    new RegExp(`flags\\s+7 → 0\\s+Lease\\s+none → ${lease}.*\\+ \\{ "a": 1 \\}`, "s"),
  );
  assert.deepEqual(await attached(), [undefined, lease]);
  await putsBack(ui, 1, /→ none/);
  await client.leases.revoke(lease);
  ui.expectFailedRequests();
  await putsBack(ui, 2, /has ended, or is another user's/);
  assert.deepEqual(await attached(), [undefined, undefined]);
}

async function plansFromNow() {
  for (const value of ["one", "two"]) await client.write("behind", value);
  await using ui = await open("keys?key=behind&view=history");
  await ui.holdUpdates();
  await ui.shows(/Version 2.*Version 1/s, ".history");
  await client.write("behind", "three");
  await putsBack(ui, 1, /− three\s+\+ one/);
  assert.match(await ui.page.locator(".facts").first().innerText(), /Version\s+4/);
  await client.write("behind", "five");
  await ui.click("button", "Delete…");
  await ui.shows(/has changed since the page showed it.*− one\s+\+ five/s, "dialog");
  await ui.click("button", "Delete");
  await ui.shows(/This key does not exist/);
}

async function explainsConflicts() {
  const { id: lease } = await client.leases.grant(600_000);
  await client.write("both", "first", { flags: "42", lease });
  await using ui = await open("keys?key=both&view=edit");
  await field(ui).fill("mine");
  await client.write("both", "other", { flags: "42", lease });
  await ui.shows(/The key has changed since you began/);
  await ui.click("button", "Save");
  await ui.shows(/Yours.*mine/s, ".conflict");
  await field(ui).fill("merged");
  await ui.shows(/Yours.*merged.*\+ merged/s, ".conflict");
  await client.leases.revoke(lease);
  await ui.shows(/or its lease has ended/, ".conflict");
  ui.expectFailedRequests();
  await ui.click("button", "Create it again…");
  await ui.shows(/has ended, or is another user's/, "dialog");
  await ui.click("button", "Create it again");
  await becomes("both", "merged");
  assert.equal((await client.get("both"))?.flags, "42");
}

async function knowsOwnWrite() {
  await client.write("cut", "old");
  await using ui = await open("keys?key=cut&view=edit");
  ui.expectFailedRequests();
  await ui.page.route(/api\/txn/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await field(ui).fill("new");
  await ui.click("button", "Save");
  await ui.shows(/It may have taken effect/);
  await ui.click("button", "Save");
  await ui.shows(/Version\s+2/, ".facts");
}

async function followsLeftSave() {
  await client.write("late", "old");
  await using ui = await open("keys?key=late&view=edit");
  // So that the held request does not time out.
  await ui.holdUpdates();
  const saveAndLeave = async (button: string) => {
    const held = await ui.holdRequest(/api\/txn/);
    await ui.click("button", button);
    await ui.page.keyboard.press("Escape");
    await ui.click("link", "Nodes");
    await ui.shows(/late \(being saved\)/);
    return await held();
  };
  await field(ui).fill("mine");
  await client.write("late", "theirs");
  await (await saveAndLeave("Save")).continue();
  await ui.click("link", "late (Save has failed)");
  await ui.shows(/theirs\s+Yours\s+mine/, ".conflict");
  await ui.click("button", "Replace it with mine…");
  const request = await saveAndLeave("Replace it with mine");
  // The view that returns must read the key before the write, or that read alone would show the result.
  const read = ui.page.waitForResponse(/api\/consistent_read/);
  await ui.page.goBack();
  await ui.page.locator("textarea[readonly]").waitFor();
  await read;
  await request.continue();
  await ui.shows(/Version\s+3/, ".facts");
  assert.doesNotMatch(await ui.page.locator("main").innerText(), /unsaved/i);
}

async function discardsAfterBack() {
  await using ui = await open("keys?key=unwanted");
  await ui.click("link", "Create");
  await field(ui).fill("typed");
  await ui.click("button", "Discard…");
  await ui.page.goBack();
  await field(ui).waitFor({ state: "detached" });
  await ui.page.goForward();
  await ui.shows(/This is your unsaved text/);
  await ui.click("button", "Discard");
  await ui.shows(/This key does not exist/);
}

async function reachesDraftAlone() {
  await using ui = await open("keys?key=alone&view=edit");
  await field(ui).fill("typed");
  await ui.click("link", "Nodes");
  await ui.shows(/node-1/);
  ui.expectFailedRequests();
  await ui.page.context().setOffline(true);
  await ui.page.goBack();
  assert.equal(await field(ui).inputValue(), "typed");
  assert.doesNotMatch(await ui.page.locator(".editor").innerText(), /has changed/);
}

async function dropsLeftQuestion() {
  await client.write("left/k", "");
  await using ui = await open("keys?prefix=left/");
  await ui.shows(/1 entry/);
  const held = await ui.holdRequest(/count/);
  const button = ui.page.getByRole("button", { name: "Delete all…" });
  await button.click();
  const request = await held();
  await ui.go("keys?prefix=other/");
  await request.continue();
  await button.and(ui.page.locator("[aria-busy=false]")).waitFor();
  assert.equal(await ui.page.locator("dialog").count(), 0);
}

async function followsScrolledTree() {
  for (const [prefix, count] of [
    ["few/", 200],
    ["many/", 700],
  ] as const) {
    await fill(prefix, count);
    await using ui = await open(`keys?prefix=${prefix}`);
    const scroll = (top: number) =>
      ui.page.evaluate(`document.querySelector(".long-list").scrollTop = ${top}`);
    const toEnd = () =>
      eventually("the last key", async () => {
        await scroll(1e6);
        assert.match(await ui.page.locator(".long-list").innerText(), new RegExp(`${count - 1}$`));
      });
    await toEnd();
    await client
      .transaction()
      .delete(`${prefix}0000`)
      .put(`${prefix}0000a`, "")
      .put(`${prefix}x`, "")
      .commit();
    await ui.shows(/x$/, ".long-list");
    await scroll(0);
    await ui.shows(/^0000a\n0001/, ".long-list");
    await client.delete(`${prefix}x`);
    await toEnd();
    await ui.click("button", "Delete all…");
    await ui.click("button", "Delete all");
    await ui.shows(/No key begins with this/);
  }
}

async function showsLargeVersions() {
  for (const word of ["older", "newer"])
    await client.write("large", JSON.stringify([word, ...Array(98_000).fill(1)]));
  await client.write("large", "small");
  await using ui = await open("keys?key=large&view=history");
  await ui.shows(/Version 2.*"newer".*Show more.*Version 1/s, ".history");
}

async function namesLimits() {
  await using ui = await open("keys?view=new");
  ui.expectFailedRequests();
  await ui.page.getByLabel("Key", { exact: true }).fill("k".repeat(5_000));
  await ui.click("button", "Save");
  await ui.shows(/^The key must/, ".notice.bad");
}

async function opensBinaryKey() {
  const key = Buffer.from([...Buffer.from("bin/"), 0xff]).toString("base64");
  await client
    .transaction({ success: [{ op: "put", key, key_encoding: "base64", value: "inside" }] })
    .commit();
  await using ui = await open("keys?prefix=bin/");
  await ui.click("link", /base64/);
  await ui.shows(/^inside$/, ".value");
  await ui.click("button", "Delete…");
  await ui.click("button", "Delete");
  await ui.shows(/No key begins with this/);
}

async function fitsPhone() {
  await fill("phone/", 120);
  await using ui = await open("keys?prefix=phone/&key=phone/0100", PHONE);
  await ui.hasInSight(".long-list [aria-current]");
  await ui.click("link", "0101");
  await ui.shows(/0101/, ".key-name");
  await ui.hasInSight(".value");
  for (let at = 0; at < 25; at++) await client.write(`sized/${at}/k`, "v");
  await ui.go("load?prefix=sized/");
  await ui.shows(/Caller.*Only the 20 largest.*In all, 25 keys/s);
  assert.deepEqual(
    await ui.page.evaluate(
      '[...document.querySelectorAll(".scrolls")].map((each) => each.scrollWidth - each.clientWidth)',
    ),
    [0, 0, 0],
  );
  await ui.click("button", "Show more", ".panel:has([aria-label='Largest prefixes'])");
  await eventually(
    "all rows",
    async () => (await ui.page.locator("[aria-label='Largest prefixes'] tbody tr").count()) === 25,
  );
}

describe("the keys in the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), RegistryCluster.start()]);
    const endpoints = [`http://${cluster.members.node(1).apiAddress}`];
    client = createClient({ endpoints, timeoutMs: 20_000 });
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("saves to the key in the title, whatever other drafts are open", keepsDraftsApart);
  it("asks before typed text is lost", asksBeforeLosing);
  it("has the last version of a deleted key on top, also beside a longer name", showsLastVersion);
  it("puts a version back with its own flags and lease, and lists what differs", restoresAsItWas);
  it("plans a dialog from the key as it is, though the page is behind", plansFromNow);
  it("shows a conflict with the text as it is now, and blames nobody", explainsConflicts);
  it("takes a write whose answer was lost for its own", knowsOwnWrite);
  it("shows on every page what becomes of a Save whose editor was left", followsLeftSave);
  it("discards a text whose editor was left and opened again meanwhile", discardsAfterBack);
  it("shows unsaved text while its key can't be read", reachesDraftAlone);
  it("asks no question about a view that was left", dropsLeftQuestion);
  it("keeps the tree current wherever it is scrolled", followsScrolledTree);
  it("shows versions that are too large to compare", showsLargeVersions);
  it("names the key in the error about its length", namesLimits);
  it("opens and deletes a key that is no text", opensBinaryKey);
  it("brings what is chosen into sight on a phone, and fits the load there", fitsPhone);
});
