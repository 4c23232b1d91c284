import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { RegistryCluster } from "@caucus/cli/testing";
import { authorityBundle, createSecret } from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";
import { temporaryFolder } from "../../testing/programs.ts";
import { launchBrowser, NEEDS_CHROMIUM, visit } from "./visit.ts";

const secret = createSecret();

async function signsInByPassword(
  cluster: RegistryCluster,
  ui: Awaited<ReturnType<typeof visit>>,
  signIn: (text: string) => Promise<void>,
) {
  await using folder = await temporaryFolder();
  await writeFile(join(folder.path, "passwords"), "ann:a:b c\r\n");
  await cluster.caucus("auth", "user", "set", "user:ann");
  await cluster.caucus("auth", "user", "passwords", join(folder.path, "passwords"));
  await cluster.caucus("auth", "user", "set", "user:ann", "--roles", "reader");
  assert.match(await cluster.caucus("auth", "user", "list"), /user:\w+ +reader +no +yes/);
  await signIn("a:b c");
  await ui.shows(/a password needs its name/);
  await ui.page.getByLabel("Name, if you have a password").fill("user:ann");
  await signIn("a");
  await ui.shows(/The name or the password is wrong/);
  assert.match(ui.errors.splice(0).join(), /401/);
  await signIn("a:b c");
  await ui.shows(/Sign out\s+user:ann/, "body");
}

async function signsInAsConsul(...[cluster, ui, signIn]: Parameters<typeof signsInByPassword>) {
  const member = cluster.members.node(1);
  const { text } = await requestHttps(`https://${member.apiAddress}/v1/acl/bootstrap`, {
    ...member.tls,
    method: "PUT",
  });
  const ending = await certificateFor(secret, "billing", { nowMs: Date.now() - 80 * 86_400_000 });
  await requestHttps(`https://${member.apiAddress}/api/auth/whoami`, {
    ...ending,
    ca: await authorityBundle([secret]),
  });
  for (const name of ["", "ann"]) {
    await ui.click("button", /Sign out/);
    await ui.page.getByLabel("Name, if you have a password").fill(name);
    await signIn(JSON.parse(text).SecretID);
    await ui.shows(/Sign out\s+consul:/, "body");
  }
  assert.match(ui.errors.splice(0).join(), /401/);
  await ui.click("link", "Cluster");
  await ui.shows(/The certificate of cert:billing at 127.0.0.1 expires on/);
}

test(
  "the dashboard offers a reader only reading, keeps the token nowhere, and notices its end",
  NEEDS_CHROMIUM,
  async (t) => {
    await using cluster = await RegistryCluster.start({
      secret,
      flags: ["--gossip-look-ms=0"],
    });
    const browser = await launchBrowser();
    t.after(() => browser.close());
    const token = await cluster.token(
      "reader-of-app",
      "read=app/*",
      "read=motd",
      "discover=caucus",
    );
    await cluster.caucus("kv", "put", "app/colour", "green");
    await using ui = await visit(
      browser,
      `https://${cluster.members.node(1).apiAddress}/ui/#/keys?prefix=app/&key=app/colour`,
    );
    const urls: string[] = [];
    ui.page
      .on("request", (request) => urls.push(request.url()))
      .on("websocket", (socket) => urls.push(socket.url()));
    const signIn = async (text: string) => {
      await ui.page.getByLabel("Password, token or JWT").fill(text);
      await ui.page.keyboard.press("Enter");
    };
    await ui.shows(/Sign in to Caucus/);
    await ui.isAccessible();
    assert.deepEqual(ui.errors, []);
    await signIn("caucus_wrong");
    await ui.shows(/The credential is not valid/);
    assert.match(ui.errors.splice(0).join(), /401/);

    await signIn(token);
    await ui.shows(/^green$/, ".value");
    await cluster.caucus("kv", "put", "app/colour", "blue");
    await ui.shows(/^blue$/, ".value");
    assert.doesNotMatch(
      await ui.page.locator("body").innerText(),
      /Edit|Delete|New key|Operations|Cluster/,
    );
    await ui.click("link", "All keys");
    await ui.shows(/may not read all keys/);
    await ui.click("link", "motd this key");
    await ui.shows(/This key does not exist/);
    await ui.click("link", "app/ prefix");
    await ui.shows(/^colour$/, ".long-list");
    await ui.go("cluster");
    await ui.shows(/needs the permission cluster:view/);
    await ui.click("link", "Leases and locks");
    await ui.shows(/needs the permission leases:manage/);
    await ui.click("link", "Services");
    await ui.shows(/There is no service/);
    await ui.go("services?service=caucus&instance=node-1/caucus");
    await ui.shows(/Instance caucus/);
    assert.doesNotMatch(await ui.page.locator("main").innerText(), /api_gateway|maintenance/);
    await ui.click("link", /./, ".facts");
    await ui.shows(/What runs on it\s+No service.*caucus.*the node's own API/s);
    assert.doesNotMatch(await ui.page.locator("main").innerText(), /api_gateway|maintenance/);
    const kept = await ui.page.evaluate(
      "JSON.stringify([localStorage, sessionStorage, document.cookie, location.href])",
    );
    assert.deepEqual(
      [[...urls, `${kept}`].filter((text) => text.includes(token.slice(-20))), ui.errors],
      [[], []],
    );

    await cluster.caucus("auth", "token", "revoke", token.split("_")[1] ?? "");
    await ui.shows(/Sign in to Caucus\s+The credential is not valid/);
    assert.match(ui.errors.splice(0).join(), /401/);
    await signsInByPassword(cluster, ui, signIn);
    await signsInAsConsul(cluster, ui, signIn);
  },
);
