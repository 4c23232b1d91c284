/** The dashboard of a cluster with a secret: rights that change, ways to reach it, and a lost quorum. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { type AgentProcess, ask, RegistryCluster } from "@caucus/cli/testing";
import { authorityBundle, createSecret } from "@caucus/security";
import { JwtIssuer } from "@caucus/security/testing";
import type { Browser } from "playwright-core";
import { temporaryFolder } from "../../testing/programs.ts";
import { withPrograms } from "../stage.ts";
import { launchBrowser, NEEDS_CHROMIUM, type Visit, visit } from "./visit.ts";

const secret = createSecret();
const issuer = new JwtIssuer();
const TOKEN = "Password, token or JWT";

let browser: Browser;
let cluster: RegistryCluster;
let agent: AgentProcess;
let folder: Awaited<ReturnType<typeof temporaryFolder>>;

const member = () => cluster.members.node(1);

async function asRoot(path: string, json: object) {
  const { body, status } = await ask(member(), `/api/${path}`, { json });
  assert.equal(status, 200, JSON.stringify(body));
  return Object(body);
}

const tokenOf = (name: string, role: string) => asRoot("auth/tokens", { name, roles: [role] });

async function signIn(token: string, view: string, origin = `https://${member().apiAddress}`) {
  const failsAtOnce = cluster.members.running.length === 1;
  const ui = await visit(browser, `${origin}/ui/#/${view}`, { failsAtOnce });
  await ui.enter(TOKEN, token);
  return ui;
}

async function followsKey(ui: Visit, key: string) {
  for (const value of ["first", "second"]) {
    await asRoot("write", { key, value });
    await ui.shows(new RegExp(`^${value}$`), ".value");
  }
}

async function countsHiddenLocks() {
  const token = await cluster.token("ender", "read,delete=ended/*", "leases:manage");
  const { id: lease } = await asRoot("leases", { ttl_ms: 600_000 });
  for (const lock of ["ended/seen", "hidden"])
    await asRoot("write", { key: `${lock}/${BigInt(lease).toString(16)}`, value: "", lease });
  await using ui = await signIn(token, "leases?lock=ended/seen");
  await ui.shows(/needs the permission read=\*/);
  await ui.click("button", "End…");
  await ui.shows(/2 keys.*and 1 more.*1 lock, and any among 1 further key\b/s, "dialog");
  await ui.click("button", "End", "dialog");
  await ui.page.locator(".claims li").waitFor({ state: "detached" });
}

async function followsRights() {
  const token = await cluster.token("narrow", "read,write=app/*");
  const { id: lease } = await asRoot("leases", { ttl_ms: 600_000 });
  await asRoot("write", { key: "app/leased", value: "old", lease });
  await using ui = await signIn(token, "keys?prefix=app/&key=app/leased&view=edit");
  await ui.page.locator("textarea").fill("new");
  await ui.click("button", "Save");
  await ui.shows(new RegExp(`Version\\s+2.*Lease\\s+${lease}`, "s"), ".facts");
  await ui.shows(/^Keys\s+Services/, ".tabs");
  await ui.click("link", "Load");
  await ui.click("link", "app/ prefix");
  await ui.shows(/In all, 1 key/);
  await cluster.caucus("auth", "role", "set", "narrow", "read,write=app/*", "cluster:view");
  await ui.shows(/^Cluster/, ".tabs");
  assert.equal(await ui.page.getByRole("link", { name: "API" }).getAttribute("target"), "_blank");
  await ui.go("keys?key=app/leased");
  await ui.click("button", /^Sign out/);
  await ui.shows(/Sign in to Caucus/);
  assert.doesNotMatch(ui.page.url(), /leased/);
  ui.expectFailedRequests();
  await ui.enter(TOKEN, token);
  await ui.go(`leases?lease=${lease}`);
  await ui.shows(/^token:narrow /, ".notice.bad");
}

async function keepsDraftOverRevocation() {
  await cluster.caucus("auth", "role", "set", "keys", "read,write=*");
  const [first, second] = [await tokenOf("ann", "keys"), await tokenOf("ann", "keys")];
  await using ui = await signIn(first.token, "keys?key=draft&view=edit");
  await ui.page.locator("textarea").fill("an hour of work");
  await ui.click("link", "Load");
  await ui.shows(/In all/);
  ui.expectFailedRequests();
  await cluster.caucus("auth", "token", "revoke", first.id);
  await ui.shows(/Sign in to Caucus.*Unsaved text is kept/s);
  await ui.enter(TOKEN, second.token);
  await ui.click("link", "Keys");
  await ui.click("link", "draft");
  assert.equal(await ui.page.locator("textarea").inputValue(), "an hour of work");
  const asked = ui.page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
  await ui.click("button", /^Sign out/);
  await asked;
  await ui.click("button", "Save");
  await ui.shows(/^an hour of work$/, ".value");
}

async function keepsDraftWithoutRight() {
  const token = await cluster.token("fading", "read,write=*");
  await using ui = await signIn(token, "keys?key=fading&view=edit");
  await ui.page.locator("textarea").fill("typed");
  await ui.click("link", "Nodes");
  await ui.shows(/Choose a node/);
  await cluster.caucus("auth", "role", "set", "fading", "read=*");
  await ui.page.goBack();
  assert.equal(await ui.page.locator("textarea").inputValue(), "typed");
  ui.expectFailedRequests();
  await ui.click("button", "Save");
  await ui.shows(/may not write/, ".editor");
}

async function signsInWithJwt() {
  await using ui = await visit(browser, `https://${member().apiAddress}/ui/#/keys?key=jwt`);
  ui.expectFailedRequests();
  await ui.enter(TOKEN, issuer.sign({ exp: Math.floor(Date.now() / 1_000) - 600 }));
  await ui.shows(/^(?!.*password).*expired/, ".notice.bad");
  await ui.enter(TOKEN, issuer.sign({ roles: ["reader"] }));
  await ui.shows(/Sign out\s+jwt:alice/, ".who");
  await followsKey(ui, "jwt");
  assert.doesNotMatch(await ui.page.locator("main").innerText(), /Edit|Delete…/);
  await cluster.caucus("auth", "user", "set", "jwt:alice", "--disabled");
  await ui.shows(/Sign in to Caucus/);
}

async function dropsBackupAtSignOut() {
  await using ui = await signIn((await tokenOf("leaving", "admin")).token, "operations");
  await ui.click("button", "Download a backup…");
  const held = await ui.holdRequest(/api\/backup\?/);
  await ui.click("button", "Download a backup");
  const request = await held();
  await ui.click("button", "Close");
  let downloads = 0;
  ui.page.on("download", () => downloads++);
  await ui.click("button", /^Sign out/);
  await ui.shows(/Sign in to Caucus/);
  await request.continue();
  await ui.enter(TOKEN, (await tokenOf("next", "admin")).token);
  await ui.click("link", "Operations");
  await ui.click("button", "Download a backup…");
  await ui.click("button", "Download a backup");
  await ui.page.locator("dialog").waitFor({ state: "detached" });
  await eventually("the later backup is saved", () => downloads > 0);
  assert.equal(downloads, 1);
}

async function keepsFocusAfterDemote() {
  const { label } = await cluster.members.leader();
  const other = label === 3 ? 2 : 3;
  await using ui = await signIn((await tokenOf("demoting", "admin")).token, "operations");
  const row = `tr:has(th:text-is("${other}"))`;
  for (const [change, role] of [
    ["Demote", /learner/],
    ["Promote", /voter/],
  ] as const) {
    await ui.click("button", `${change}…`, row);
    await ui.click("button", change);
    await ui.shows(role, row);
    await ui.hasFocusIn("tr");
  }
}

async function offersWhatItCannotJudge() {
  await using ui = await visit(browser, `https://${member().apiAddress}/ui/`);
  await ui.page.route(/whoami/, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), rights: undefined } });
  });
  await ui.enter(TOKEN, (await tokenOf("unjudged", "admin")).token);
  await ui.shows(/^Cluster.*Operations/s, ".tabs");
  await ui.page.unrouteAll({ behavior: "ignoreErrors" });
}

async function worksAtAgent() {
  await using ui = await signIn(
    (await tokenOf("at-agent", "admin")).token,
    "keys?key=agent",
    `http://${agent.apiAddress}`,
  );
  await followsKey(ui, "agent");
  await ui.click("link", "Cluster");
  const link = ui.page.getByRole("link", { name: member().apiAddress });
  assert.equal(await link.getAttribute("href"), `https://${member().apiAddress}/ui/#/cluster`);
  for (const [page, says] of [
    ["Cluster", /Healthy.*edge/s],
    ["Nodes", /edge\s+up/],
    ["Leases and locks", /No lease or session holds a lock/],
    ["Load", /token:at-agent.*In all/s],
    ["Operations", /Remove.*Download a backup/s],
  ] as const) {
    await ui.click("link", page);
    await ui.shows(says);
  }
}

const trustsAuthority = withPrograms(["certutil"], async (stage) => {
  const url = `https://${member().apiAddress}/ui/#/keys?key=trusted`;
  const strictly = { ignoreHTTPSErrors: false };
  await assert.rejects(visit(browser, url, strictly), /ERR_CERT_AUTHORITY_INVALID/);
  const store = join(stage.folder, ".pki/nssdb");
  mkdirSync(store, { recursive: true });
  const file = await stage.write("ca.pem", await authorityBundle([secret]));
  execFileSync("certutil", ["-d", `sql:${store}`, "-N", "--empty-password"]);
  execFileSync("certutil", ["-d", `sql:${store}`, "-A", "-t", "C,,", "-n", "caucus", "-i", file]);
  await using trusting = await launchBrowser(stage.folder);
  await using ui = await visit(trusting, url, strictly);
  await ui.enter(TOKEN, (await tokenOf("trusting", "reader")).token);
  await followsKey(ui, "trusted");
});

const worksBehindProxy = withPrograms(["nginx"], async (stage) => {
  const ports = await freePorts(2);
  const upgrade =
    "proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection;";
  const servers = [upgrade, ""].map(
    (more, at) => `server { listen 127.0.0.1:${ports[at]}; location / {
      proxy_pass https://${member().apiAddress}; proxy_ssl_protocols TLSv1.3;
      proxy_http_version 1.1; proxy_set_header Host $http_host; ${more} } }`,
  );
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${[...paths, ...servers].join("\n")} }`;
  stage.start("nginx", [
    "-e",
    "stderr",
    "-p",
    stage.folder,
    "-c",
    await stage.write("nginx.conf", config),
  ]);
  await eventually(
    "nginx serves",
    async () => (await fetch(`http://127.0.0.1:${ports[1]}/livez`)).ok,
  );
  const { token } = await tokenOf("proxied", "reader");
  for (const port of ports) {
    await using ui = await signIn(token, `keys?key=p${port}`, `http://127.0.0.1:${port}`);
    let frames = 0;
    ui.page.on("websocket", (socket) => socket.on("framereceived", () => frames++));
    await ui.shows(/This key does not exist/);
    await followsKey(ui, `p${port}`);
    assert.equal(frames > 0, port === ports[0]);
    if (port === ports[1]) assert.match(ui.errors.splice(0).join(), /WebSocket/);
  }
});

async function signsInWithoutQuorum() {
  const [operator, narrow] = [
    await tokenOf("operator", "operator"),
    await cluster.token("small", "read=app/*"),
  ];
  await using healthy = await signIn(operator.token, "load");
  await healthy.shows(/Caller.*may not read any prefix/s);
  healthy.expectFailedRequests();
  await Promise.all([2, 3].map((label) => cluster.members.node(label).kill()));
  const seesWhy = async (origin: string) => {
    await using ui = await signIn(operator.token, "", origin);
    await ui.shows(/No quorum.*Silent: 2, 3/s);
    await ui.click("link", "Keys");
    await ui.shows(/All keys\s+(?!Asking|Loading)\S/, ".panel");
  };
  const staysOut = async () => {
    await using ui = await signIn(narrow, "");
    await ui.shows(/Without a leader, no password works.*caucus cluster explain/s);
  };
  await Promise.all([seesWhy(`https://${member().apiAddress}`), staysOut()]);
  await seesWhy(`http://${agent.apiAddress}`);
}

describe("the dashboard of a cluster with a secret", NEEDS_CHROMIUM, () => {
  before(async () => {
    folder = await temporaryFolder();
    const keys = join(folder.path, "jwks");
    writeFileSync(keys, JwtIssuer.keySet(issuer));
    const flags = [
      `--jwt-keys-file=${keys}`,
      `--jwt-issuer=${issuer.issuer}`,
      `--jwt-audience=${issuer.audience}`,
    ];
    [browser, cluster] = await Promise.all([
      launchBrowser(),
      RegistryCluster.start({ size: 3, secret, flags }),
    ]);
    agent = await cluster.addAgent("edge");
  });
  after(async () => {
    await Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]);
    await folder[Symbol.asyncDispose]();
  });

  it(
    "offers what the rights allow as they change, and forgets its place at the end",
    followsRights,
  );
  it(
    "signs a revoked token out on any page, and keeps the text of its user",
    keepsDraftOverRevocation,
  );
  it("shows unsaved text after the right to write it has ended", keepsDraftWithoutRight);
  it("signs in with a JWT, with its roles, until its user is disabled", signsInWithJwt);
  it("says that End may end locks that the user can't see", countsHiddenLocks);
  it("stops a backup at Sign out", dropsBackupAtSignOut);
  it("keeps the focus in the row of a member whose buttons change", keepsFocusAfterDemote);
  it("hides no page if it is not told the rights", offersWhatItCannotJudge);
  it("works at an agent", worksAtAgent);
  it("works in a browser that trusts the authority, and checks the certificate", trustsAuthority);
  it("stays current behind nginx, with and without WebSockets", worksBehindProxy);
  it("lets an operator in without a quorum, and shows why there is none", signsInWithoutQuorum);
});
