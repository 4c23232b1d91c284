/** What could be lost unseen in the dashboard: by a second click, a slow line or a failed request. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, describe, it } from "node:test";
import { RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser, BrowserContextOptions, Locator } from "playwright-core";
import { launchBrowser, NEEDS_CHROMIUM, PHONE, type Visit, visit } from "./visit.ts";

/** Longer than the timeout of a request of the page. */
const SLOW_MS = 6_000;

let browser: Browser;
let cluster: RegistryCluster;
let client: Client;

const open = (view: string, options?: BrowserContextOptions) =>
  visit(browser, `http://${cluster.members.node(1).apiAddress}/ui/#/${view}`, options);
const field = ({ page }: Visit) => page.getByRole("textbox", { name: "Value" });
const stored = async (key: string) => (await client.get(key))?.value;
const textOf = ({ page }: Visit) => page.locator("main").innerText();

async function middleOf(element: Locator): Promise<[number, number]> {
  const box = await element.boundingBox();
  assert.ok(box);
  return [box.x + box.width / 2, box.y + box.height / 2];
}

async function survivesDoubleSave() {
  await client.write("twice", "old");
  await using ui = await open("keys?key=twice&view=edit");
  await field(ui).fill("mine");
  await client.write("twice", "theirs");
  await ui.shows(/The key has changed since you began/);
  const save = await middleOf(ui.page.getByRole("button", { name: "Save" }));
  await ui.page.mouse.click(...save);
  await ui.shows(/theirs\s+Yours\s+mine/, ".conflict");
  await ui.hasFocusIn(".editor");
  await ui.page.keyboard.press("Enter");
  await ui.page.mouse.click(...save);
  await client.write("twice", "third");
  await ui.shows(/third\s+Yours\s+mine/, ".conflict");
  await client.delete("twice");
  await ui.shows(/The key does not exist/, ".conflict");
  await client.write("twice", Array.from({ length: 300 }, (_, at) => at).join("\n"));
  await ui.shows(/299/, ".conflict");
  await ui.hasInSight(".editor > .actions");
  await ui.hasInSight(".conflict button");
  assert.equal((await client.get("twice"))?.version, 1);
}

async function keepsAwayFromPointer() {
  await client.write("aimed", "kept");
  for (const options of [{}, PHONE]) {
    await using ui = await open("keys?key=aimed", options);
    await ui.click("button", "Delete…");
    const grave = await middleOf(ui.page.locator("dialog .primary"));
    await ui.click("button", "Cancel");
    await ui.page.locator("dialog").waitFor({ state: "detached" });
    await ui.page.mouse.move(...grave);
    await ui.page.getByRole("button", { name: "Delete…" }).press("Enter");
    await ui.hasInSight("dialog .primary");
    assert.equal(
      await ui.page.evaluate(`document.elementFromPoint(${grave}).type === "submit"`),
      false,
    );
  }
}

async function asksOneAtATime() {
  await client.write("pair/k", "");
  await using ui = await open("keys?prefix=pair/&key=pair/k");
  const held = await ui.holdRequest(/count/);
  const all = ui.page.getByRole("button", { name: "Delete all…" });
  await all.click();
  await ui.click("button", "Delete…");
  await (await held()).continue();
  await ui.page.locator("[aria-busy=true]").waitFor({ state: "detached" });
  assert.deepEqual(await ui.page.locator("dialog h2").allInnerTexts(), ["Delete the key pair/k?"]);
  await ui.click("button", "Delete");
  await ui.shows(/This key does not exist/);
  await ui.hasFocusIn(".panel");
}

async function takesOnNothing() {
  const { id: lease } = await client.leases.grant(600_000);
  await client.write("own", "old", { flags: "1" });
  await using ui = await open("keys?key=own&view=edit");
  const replaces = async (key: string, says: RegExp, flags: string | undefined) => {
    await field(ui).fill("mine");
    await client.write(key, "theirs", { flags: "2", lease });
    await ui.click("button", "Save");
    await ui.shows(new RegExp(`Stored.*flags\\s+2\\s+Lease\\s+${lease}`, "s"), ".conflict");
    await ui.click("button", "Replace it with mine…");
    await client.write(key, "later", { flags: "2", lease });
    await ui.click("button", "Replace it with mine");
    await ui.shows(/the key has changed meanwhile/, "dialog");
    await ui.hasFocusIn("dialog");
    await ui.click("button", "Cancel");
    await ui.shows(/later\s+Yours/, ".conflict");
    await ui.click("button", "Replace it with mine…");
    await ui.shows(says, "dialog");
    await ui.click("button", "Replace it with mine");
    await ui.shows(/^mine$/, ".panel > .value");
    const written = await client.get(key);
    assert.deepEqual([written?.flags, written?.lease], [flags, undefined]);
  };
  await replaces("own", /no longer expires.*2 → 1.*→ none/s, "1");
  await ui.go("keys?prefix=fresh&view=new");
  await ui.shows(/New key\s+Key/);
  await replaces("fresh", /no longer expires.*2 → 0.*→ none/s, undefined);
}

async function findsDeletedFolder() {
  for (const key of ["it's/a", "it's/deep/b", "it's/back"]) await client.write(key, key);
  const put = (path: string) =>
    fetch(`http://${cluster.members.node(1).apiAddress}/v1/${path}`, { method: "PUT" });
  await put(`kv/it's/held?acquire=${Object(await (await put("session/create")).json()).ID}`);
  await client.write("it's/leased", "", { lease: await client.leases.grant(600_000) });
  await using ui = await open("keys?prefix=it's/");
  await ui.click("button", "Delete all…");
  await ui.shows(/caucus kv revert.*hold 1 key.*it's\/held.*lease.*it's\/leased/s, "dialog");
  await ui.click("button", "Delete all");
  await ui.shows(/No key begins with this/);
  await ui.click("link", "List deleted keys");
  await ui.shows(/5 keys/);
  await client.write("it's/back", "again");
  await ui.shows(
    /^it's\/a\s[^/]*\/deep\/b\s[^/]*\/held\s[^/]*\/leased\s[^/]*$/,
    "[aria-label='Deleted keys']",
  );
  await ui.isAccessible();
  const command = await ui.page.locator(".panel code").last().innerText();
  const [, flags = ""] = /^caucus kv revert (.*) -- 'it'\\''s\/'$/.exec(command) ?? [];
  await ui.click("link", /^it's\/deep\/b/);
  await ui.shows(/Deleted at revision.*Version 1/s);
  await cluster.caucus("kv", "revert", ...flags.split(" "), "--yes", "it's/");
  assert.deepEqual([await stored("it's/a"), await stored("it's/back")], ["it's/a", "again"]);
}

async function offersTheUndoThatWorks() {
  const binary = { key: btoa("undo/\xff"), key_encoding: "base64" } as const;
  await client.transaction({ success: [{ op: "put", ...binary, value: "" }] }).commit();
  const { revision } = await client.write("undo/plain", "");
  await client.transaction().delete({ prefix: "undo/" }).commit();
  await client.write("undo/mutex/1", "", { lease: await client.leases.grant(600_000) });
  await client.delete("undo/mutex/1");
  await using ui = await open("keys?prefix=undo/&view=deleted");
  await ui.shows(new RegExp(`in base64: ${binary.key}.*3 keys.*--to ${revision} `, "s"));
}

async function sparesLateLock() {
  await client.write("late/a", "");
  await using ui = await open("keys?prefix=late/");
  await ui.click("button", "Delete all…");
  await client.write("late/a", "held", { lease: await client.leases.grant(600_000) });
  await ui.click("button", "Delete all");
  await ui.shows(/deleted nothing: late\/a has got a lease or a lock/, "dialog");
  assert.equal(await stored("late/a"), "held");
}

async function throttle({ page }: Visit, way: "download" | "upload", bytes: number) {
  const tools = await page.context().newCDPSession(page);
  await tools.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: 0,
    downloadThroughput: -1,
    uploadThroughput: -1,
    [`${way}Throughput`]: (1_000 * bytes) / SLOW_MS,
  });
}

async function opensSlowly() {
  await client.write("down", randomBytes(150_000).toString("hex"));
  await using ui = await open("keys?prefix=down");
  await throttle(ui, "download", 300_000);
  await ui.click("link", "down");
  await ui.shows(/Size\s+300 kB/);
  assert.doesNotMatch(await textOf(ui), /may be old|does not respond/);
}

async function savesSlowly() {
  await using ui = await open("keys?key=up&view=edit");
  await field(ui).fill("word ".repeat(18_000));
  await throttle(ui, "upload", 120_000);
  await ui.click("button", "Save");
  await ui.shows(/Size\s+90 kB/);
}

async function noticesSilence() {
  await using ui = await open("keys?key=silent&view=edit");
  await field(ui).fill("typed");
  await ui.page.route(/./, () => {});
  await ui.click("button", "Save");
  await ui.shows(/This node does not respond/);
  await ui.shows(/did not answer within.*It may have taken effect/);
}

async function awaitsDeletion() {
  await client.write("long/k", "");
  await using ui = await open("keys?prefix=long/");
  ui.expectFailedRequests();
  await ui.click("button", "Delete all…");
  const [deletion, count] = [await ui.holdRequest(/api\/txn/), await ui.holdRequest(/count/)];
  await ui.click("button", "Delete all");
  const request = await deletion();
  assert.match(request.request().url(), /timeout_ms=59\d{3}/);
  await request.fetch();
  const json = { code: "timeout", detail: "the deletion goes on" };
  await request.fulfill({ status: 504, json: { ...json, outcome: "unknown" } });
  const waiting = await count();
  await ui.shows(/Working…/, "dialog");
  await waiting.fulfill({ status: 504, json });
  await ui.page.locator("dialog").waitFor({ state: "detached" });
}

async function keepsHistoryWhole() {
  await client.write("again", "first life");
  await client.delete("again");
  await client.write("again", "second life");
  await using ui = await open("keys?key=again");
  ui.expectFailedRequests();
  for (const url of [/changes\?key=again&until/, /changes\?key=again&revision/])
    await ui.page.route(url, (route) => route.abort(), { times: 1 });
  await ui.click("link", "History");
  await ui.shows(/broke/, ".notice.bad");
  await ui.shows(/ · \d{4}-.*second life.* · \d{4}-.*first life/s, ".history");
}

async function blamesNoLeader() {
  await using ui = await open("keys");
  ui.expectFailedRequests();
  await ui.page.route(/registry\/self/, (route) => route.abort());
  for (const _ of [1, 2])
    await ui.page.waitForEvent("requestfailed", (request) => /self/.test(request.url()));
  assert.doesNotMatch(await textOf(ui), /hears no leader/);
}

async function staysInFolder() {
  await using ui = await open("keys?prefix=two%0Alines/&view=new");
  await ui.page.getByLabel(/^Key(?!s)/).pressSequentially("k");
  await ui.click("button", "Save");
  await ui.shows(/Version\s+1/);
  assert.equal(await stored("two\nlines/k"), "");
}

async function copiesUnchanged() {
  const text = `zero\u200bwidth \n${"a\r\n".repeat(5_100)}end`;
  await client.write("crlf", text);
  await using ui = await open("keys?key=crlf", { permissions: ["clipboard-read"] });
  await ui.page.locator(".value pre").selectText();
  await ui.page.keyboard.press("ControlOrMeta+c");
  const copy = String(await ui.page.evaluate("navigator.clipboard.readText()"));
  assert.ok(copy === text, JSON.stringify([copy.slice(0, 20), copy.slice(-20)]));
}

async function namesExpiry() {
  await client.write("brief", "", { lease: await client.leases.grant(1_000) });
  await using ui = await open("keys?key=brief");
  await ui.shows(/Expired with its lease at revision/);
}

async function doubtsBeforeDiscard() {
  await using ui = await open("keys?key=doubted&view=edit");
  ui.expectFailedRequests();
  await ui.page.route(/api\/txn/, (route) => route.fetch().then(() => route.abort()));
  await field(ui).fill("typed");
  await ui.click("button", "Save");
  await ui.shows(/It may have taken effect/);
  await ui.hasFocusIn(".editor");
  await ui.click("button", "Discard…");
  await ui.shows(/^(?!.*is lost).*may have stored your text/s, "dialog");
}

describe("the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), RegistryCluster.start()]);
    const endpoints = [`http://${cluster.members.node(1).apiAddress}`];
    client = createClient({ endpoints, timeoutMs: 20_000 });
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("writes nothing at a second Save, and follows the key in a conflict", survivesDoubleSave);
  it("opens no dialog with its deed under the pointer", keepsAwayFromPointer);
  it("opens no dialog over another, and keeps the focus when its button goes", asksOneAtATime);
  it("replaces only the version that it names, and not with its lease or flags", takesOnNothing);
  it("names the locks in a folder that it deletes, and finds its keys again", findsDeletedFolder);
  it("lists deleted binary keys, and undoes no release of a lock", offersTheUndoThatWorks);
  it("deletes no folder in which a lock was taken after the question", sparesLateLock);
  it("writes a new key into a folder whose name has a line feed", staysInFolder);
  it("copies a text as it is, also with very many marks", copiesUnchanged);
  it("says before Discard that a Save may have taken effect", doubtsBeforeDiscard);

  describe("when it has to wait", { concurrency: 3 }, () => {
    it("opens a value that comes slowly", opensSlowly);
    it("saves a value that goes slowly", savesSlowly);
    it("gives up on a node that sends nothing", noticesSilence);
    it("waits for a deletion that outlasts its request", awaitsDeletion);
    it("does not take a failed request for the start of the history", keepsHistoryWhole);
    it("does not take a failed request for the loss of the leader", blamesNoLeader);
    it("says that a key has expired", namesExpiry);
  });
});
