/** Locks in the dashboard: whose they are, since when, how they are found, and what ending one does. */
import assert from "node:assert/strict";
import { hostname } from "node:os";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster, startCaucus } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import type { Browser } from "playwright-core";
import { ConsulApi } from "../../consul/consul-api.ts";
import { launchBrowser, NEEDS_CHROMIUM, type Visit, visit } from "./visit.ts";

const LOCKS = "[aria-label='Locks that are held'] tbody";

let browser: Browser;
let cluster: RegistryCluster;
let client: Client;
let consul: ConsulApi;

const origin = () => `http://${cluster.members.node(1).apiAddress}`;
const open = (view: string) => visit(browser, `${origin()}/ui/#/${view}`, { failsAtOnce: true });

async function session(name: string, ...keys: readonly string[]): Promise<string> {
  const { ID } = await consul.ok<{ ID: string }>("PUT session/create", { Name: name });
  for (const key of keys) await consul.ok(`PUT kv/${key.replace("ID", ID)}?acquire=${ID}`, "");
  return ID;
}

/** As the clients of etcd do it. */
async function claim(...locks: readonly string[]) {
  const { id: lease } = await client.leases.grant(600_000);
  const hex = BigInt(lease).toString(16);
  for (const lock of locks) await client.write(`${lock}/${hex}`, "", { lease });
  return { hex, lease };
}

function setSlots(name: string, ...holders: readonly string[]): Promise<unknown> {
  const slots = { Limit: 2, Holders: Object.fromEntries(holders.map((id) => [id, true])) };
  return client.write(`${name}/.lock`, JSON.stringify(slots));
}

/** The time of the latest change below a prefix. What follows has a later one. */
async function dateOf(prefix: string): Promise<string> {
  const { timeMs = 0 } = (await Array.fromAsync(client.changes(prefix))).at(-1) ?? {};
  await eventually("the cluster's date has moved on", async () => {
    await client.write("tick", "");
    const [last] = (await Array.fromAsync(client.changes("tick"))).slice(-1);
    return (last?.timeMs ?? 0) > timeMs;
  });
  return new Date(timeMs).toISOString();
}

function hasTimes(ui: Visit, ...expected: readonly (readonly [string, string])[]) {
  return eventually("the times", async () => {
    const shown = await ui.page
      .locator(".claims time")
      .evaluateAll((all) =>
        all.map((time) => [
          time.previousSibling?.textContent?.trim(),
          time.getAttribute("datetime"),
        ]),
      );
    assert.deepEqual(shown, expected);
  });
}

async function listsOwnHolders() {
  for (const name of ["pool", "pool/eu"]) {
    const ids = [];
    for (const _ of [1, 2, 3]) ids.push(await session(`of ${name}`, `${name}/ID`));
    await setSlots(name, ...ids.slice(0, 2));
  }
  for (const name of ["app", "app/db"]) await session(`of ${name}`, name);
  // These are the keys of `consul lock job` and `consul lock job/eu`.
  for (const name of ["job", "job/eu"]) await session(`of ${name}`, `${name}/.lock`);
  const [outer] = [await claim("mutex"), await claim("mutex/eu"), await claim("both")];
  await session("of both", "both");
  await using ui = await open("leases");
  for (const [lock, ...rows] of [
    ["pool", "holds session of pool", "holds session of pool", "waits session of pool"],
    ["pool/eu", "holds session of pool/eu", "holds session of pool/eu", "waits session of pool/eu"],
    ["app", "holds session of app"],
    ["job", "holds session of job"],
    ["mutex", `holds lease ${outer.lease}`],
    ["both", "holds lease", "holds session of both"],
  ] as const) {
    await ui.go(`leases?lock=${lock}`);
    await ui.shows(new RegExp(`Lock ${lock}\\n.*holds`, "s"));
    assert.equal(await ui.page.locator(".claims li").count(), rows.length, lock);
    await ui.shows(new RegExp(`^${rows.join("\\b.*").replaceAll(" ", "\\s+")}`, "s"), ".claims");
  }
  await ui.shows(/separate locks with one name/);
  await ui.shows(/^job\s+of job on node-1/m, LOCKS);
  await ui.isAccessible();
}

async function tellsAllOfEnd() {
  const { lease } = await claim("z/first", "z/second");
  for (const key of "abcdef") await client.write(`data/${key}`, "", { lease });
  await using ui = await open("leases?lock=z/first");
  await ui.click("button", "End…");
  await ui.shows(/deletes 8 keys.*data\/a.*3 more.*2 locks.*z\/first\s+z\/second/s, "dialog");
  await ui.isAccessible();
}

async function namesLockBeyondPage() {
  const { lease } = await claim("y/last");
  const put = (key: string) =>
    ({ op: "put", key: btoa(key), key_encoding: "base64", value: "", lease }) as const;
  for (let page = 0; page < 10; page++) {
    const success = Array.from({ length: 100 }, (_, at) => put(`many/${page}/${at}`));
    await client.transaction({ success }).commit();
  }
  await client.transaction({ success: [put("b\xff"), put("c")] }).commit();
  await using ui = await open("leases?lock=y/last");
  await ui.click("button", "End…");
  await ui.shows(
    /in base64: Yv8=\s+c\s+many.*1 lock, and any among 2 further keys.*y\/last/s,
    "dialog",
  );
}

async function showsFailedOrigin() {
  await claim("undated");
  await using ui = await open("leases");
  await ui.page.route(/api\/changes/, (route) => route.abort());
  await ui.go("leases?lock=undated");
  await ui.shows(/Since when is not known yet.*broke/s, ".claims");
  await ui.page.unroute(/api\/changes/);
  await ui.shows(/holds since/, ".claims");
}

async function datesClaims() {
  const first = await claim("turn");
  await claim("turn");
  await dateOf("turn/");
  await client.leases.revoke(first.lease);
  const takeover = await dateOf("turn/");
  await claim("turn");
  await using ui = await open("leases?lock=turn");
  await hasTimes(ui, ["holds since", takeover], ["waits since", await dateOf("turn/")]);

  const id = await session("again", "again");
  await consul.ok(`PUT kv/again?release=${id}`, "");
  await dateOf("again");
  await consul.ok(`PUT kv/again?acquire=${id}`, "");
  const acquired = await dateOf("again");
  await consul.ok(`PUT kv/again?acquire=${id}`, "a new value");
  await ui.go("leases?lock=again");
  await hasTimes(ui, ["holds since", acquired]);

  const early = await session("early", "slots/ID");
  await dateOf("slots/");
  await setSlots("slots", early);
  const admitted = await dateOf("slots/");
  const late = await session("late", "slots/ID");
  const asked = await dateOf("slots/");
  await ui.go("leases?lock=slots");
  await hasTimes(ui, ["holds since", admitted], ["waits since", asked]);
  await setSlots("slots", late, early);
  await ui.page.reload();
  await ui.shows(/^holds.*holds since.*holds.*holds since/s, ".claims");
  assert.equal(await ui.page.locator(`.claims time[datetime="${admitted}"]`).count(), 1);
}

async function namesHolders() {
  await using command = startCaucus(["lock", "backup"], { CAUCUS_ENDPOINT: origin() });
  await session("Vault Lock", "vault");
  await using ui = await open("leases?lock=backup");
  await ui.shows(new RegExp(`^holds.* ${hostname()} pid ${command.child.pid}\\b`, "s"), ".claims");
  await ui.go("leases?lock=vault");
  await ui.shows(/^holds\s+session Vault Lock on node-1/, ".claims");
}

async function findsShortId() {
  const id = await session("");
  await using ui = await open(`find?text=${id.slice(0, 8)}`);
  await ui.shows(new RegExp(`Session ${id}`));
  await ui.go("leases");
  await ui.enter("Id of a lease or a session", id.slice(0, 8));
  await ui.shows(new RegExp(`Session ${id}.*Remaining`, "s"));
}

async function showsFailedLookup() {
  const id = await session("");
  await using ui = await visit(browser, `${origin()}/ui/#/leases`);
  ui.expectFailedRequests();
  await ui.page.route(/api\/leases\/\d/, (route) => route.abort());
  await ui.enter("Id of a lease or a session", id.slice(0, 8));
  await ui.shows(/broke/, "form.search + .notice.bad");
  assert.doesNotMatch(ui.page.url(), /lease=/);
}

async function findsLockOfKey() {
  const { hex } = await claim("leader");
  await using ui = await open(`find?text=leader/${hex}`);
  await ui.shows(/^leader\s/, LOCKS);
  await ui.go(`leases?find=leader/${hex}`);
  await ui.shows(/Locks and elections.*\nleader\s/s);
}

async function putsExactFirst() {
  await claim(...Array.from({ length: 13 }, (_, at) => `a${at}/Платежи`), "Платежи", "ПЛАТЕЖИ");
  await session("", encodeURIComponent("платежи"));
  await using ui = await open("leases?find=платежи");
  await ui.shows(/^платежи\s.*\nПЛАТЕЖИ\s.*\nПлатежи\s.*\na0\//s, LOCKS);
  await ui.go("find?text=Платежи");
  await ui.shows(/^Платежи\s/, LOCKS);
}

describe("locks in the dashboard", NEEDS_CHROMIUM, () => {
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), RegistryCluster.start()]);
    client = createClient({ endpoints: [origin()], timeoutMs: 20_000 });
    consul = new ConsulApi(cluster.members.node(1));
    await eventually("sessions can be created", () => session("first"));
  });
  after(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

  it("lists a lock's own holders, and not those of the locks below it", listsOwnHolders);
  it("names all locks that End ends", tellsAllOfEnd);
  it("names the chosen lock among very many keys, and each key as it is", namesLockBeyondPage);
  it("says so if it could not read since when a lock is held", showsFailedOrigin);
  it("dates a holder from when it got the lock, and a waiter from when it asked", datesClaims);
  it("says who a session is, and where caucus lock runs", namesHolders);
  it("finds a session by the short id that the table shows", findsShortId);
  it("opens no other lease when the lookup of an id fails", showsFailedLookup);
  it("finds a lock by the key that etcdctl prints", findsLockOfKey);
  it("lists the lock with exactly the wanted name first", putsExactFirst);
});
