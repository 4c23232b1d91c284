/** A secured node as other programs see it: a browser, OpenSSL, curl, and the clients of the example. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { after, test } from "node:test";
import { needs } from "@caucus/base/testing";
import { requestHttps } from "@caucus/security/testing";
import type { Page } from "playwright-core";
import { type BrowserPage, withPage } from "../client/browser-page.ts";
import { startSecuredNode } from "./secured-node.ts";

const NAME = "db.caucus.test";
const FRIEND = "http://app.test";
const EXAMPLE = new URL("../../examples/secured-clients", import.meta.url);

const secured = await startSecuredNode("--http-hosts", NAME, "--cors-origins", FRIEND);
after(() => secured[Symbol.asyncDispose]());
const { asRoot, ca, endpoint, file, node, root } = secured;
const named = endpoint.replace("127.0.0.1", NAME);
const token = await asRoot("auth token create other --roles writer");
await root.write("k", "guarded");

for (const [program, ...argv] of [
  ["node", "client.mjs"],
  ["python3", "client.py"],
  ["go", "run", "client.go"],
] as const) {
  test(
    `the example for ${program} writes and reads, and trusts no other CA`,
    needs(program),
    () => {
      const usual = {
        CAUCUS_ENDPOINT: endpoint.replace("127.0.0.1", "localhost"),
        CAUCUS_TOKEN_FILE: file("token", token),
      };
      const trusting = (name: string): string => {
        const env = { ...process.env, ...usual, CAUCUS_CA_FILE: file(name) };
        return spawnSync(program, argv, { cwd: EXAMPLE, env }).output.join("");
      };
      assert.equal(trusting("ca"), `hello from ${program}\n`);
      assert.match(trusting("client-ca"), /certificate/);
    },
  );
}

test("openssl and curl verify the node by its name", needs("openssl", "curl"), () => {
  const strict = [
    "-verify_hostname",
    NAME,
    "-verify_return_error",
    "-x509_strict",
    "-alpn",
    "h2,http/1.1",
  ];
  const { stdout } = spawnSync("openssl", [
    "s_client",
    "-connect",
    node.apiAddress,
    "-CAfile",
    file("ca"),
    ...strict,
  ]);
  assert.match(String(stdout), /Verification: OK.*ALPN protocol: http\/1.1/s);
  const direct = ["--noproxy", "*", "--connect-to", "::127.0.0.1:"];
  const argv = ["-sS", ...direct, "--cacert", file("ca"), "-H", "@-", `${named}/api/read/k`];
  assert.match(
    String(execFileSync("curl", argv, { input: `Authorization: Bearer ${token}` })),
    /guarded/,
  );
});

test("a foreign Host is refused even with a good token, and counted", async () => {
  for (const host of ["evil.example", "127.0.0.1.evil.com", "localhost.evil.example"]) {
    const headers = { host, authorization: `Bearer ${token}` };
    const { status } = await requestHttps(`${endpoint}/api/read/k`, {
      ca,
      headers,
      servername: NAME,
    });
    assert.equal(status, 421);
  }
  const { text } = await requestHttps(`${endpoint}/metrics?format=prometheus`, { ...node.tls });
  assert.match(text, /^caucus_http_host_refused_total 3$/m);
});

/** `certutil` is in Debian's libnss3-tools. */
const BROWSER = needs("chromium", "certutil");

/** Chromium trusts the CA as it would on a user's machine, and ignores no error of a certificate. */
function withPageOf(origin: string, body: (opened: BrowserPage) => Promise<void>): Promise<void> {
  const store = file(".pki/nssdb");
  mkdirSync(store, { recursive: true });
  execFileSync("certutil", [
    "-d",
    `sql:${store}`,
    "-A",
    "-t",
    "C,,",
    "-n",
    "caucus",
    "-i",
    file("ca"),
  ]);
  return withPage(body, { origin, home: file("") });
}

test("Swagger UI works over HTTPS once it is given a token", BROWSER, () =>
  withPageOf(FRIEND, async ({ page }) => {
    await page.goto(`${named}/`);
    await page.getByPlaceholder("Filter by tag").fill("access");
    await page.locator('[data-path="/api/auth/whoami"]').click();
    await page.locator(".try-out__btn:not(.cancel), .execute").first().click();
    await execute(page, "unauthenticated");
    await page.locator(".auth-wrapper .authorize").click();
    await page.locator(".auth-container input").first().fill(token);
    await page.locator(".auth-btn-wrapper .authorize").first().click();
    await page.locator(".close-modal").click();
    await execute(page, "token:other");
  }),
);

async function execute(page: Page, expected: string): Promise<void> {
  await page.getByRole("button", { name: "Execute", exact: true }).click();
  await page.locator(".live-responses-table", { hasText: expected }).waitFor();
}

test("a page watches and locks with a token, until that is revoked", BROWSER, () =>
  withPageOf(FRIEND, async ({ library, page }) => {
    const own = await root.auth.createToken({ name: "page", roles: ["admin"] });
    const urls: string[] = [];
    page.on("websocket", (socket) => urls.push(socket.url()));
    const seen = await library.evaluate(
      async ({ createClient }, { id, ...options }) => {
        const client = createClient(options);
        const watch = client.watch("page");
        await watch.start;
        await client.lock("lock", (lock) => client.write("page", "seen", { lock }));
        const changes = watch[Symbol.asyncIterator]();
        const { value } = await changes.next();
        await client.auth.revokeToken(id);
        return [value.value, await changes.next().catch(({ code }) => code)];
      },
      { endpoints: [named], token: own.token, id: own.id },
    );
    assert.deepEqual(seen, ["seen", "unauthenticated"]);
    assert.deepEqual([...new Set(urls)], [`${named.replace("https", "wss")}/api/socket`]);
    const lines = secured.audited().map((line) => JSON.stringify(line));
    assert.match(lines.join("\n"), /api\/socket","outcome":"allowed".*"verb":"lock"/);
  }),
);

/** Runs in a page. Says of each attempt whether it has got through. */
async function attack({ named, token }: { named: string; token: string }): Promise<boolean[]> {
  const headers = { authorization: `Bearer ${token}` };
  const protocols = ["caucus.v1", `caucus.bearer.${btoa(token).replaceAll("=", "")}`];
  // Chromium cancels a WebSocket that is the first to be asked for a client certificate.
  await fetch(`${named}/livez`).catch(() => {});
  const socket = new WebSocket(`${named.replace("https", "wss")}/api/socket`, protocols);
  const attempts = [
    fetch(`${named}/api/read/k`, { headers }).then(({ ok }) => ok),
    new Promise<boolean>((resolve, reject) =>
      Object.assign(socket, { onopen: () => resolve(true), onerror: reject }),
    ),
    fetch(`${named}/set_kv?key=planted&value=1`, { mode: "no-cors", headers }).then(({ ok }) => ok),
  ];
  return Promise.all(attempts.map((attempt) => attempt.catch(() => false)));
}

test("a foreign page gets nothing and changes nothing, even with a token", BROWSER, async () => {
  await withPageOf(FRIEND, async ({ page }) => {
    assert.deepEqual(await page.evaluate(attack, { named, token }), [true, true, false]);
  });
  await withPageOf("http://evil.test", async ({ page }) => {
    assert.deepEqual(await page.evaluate(attack, { named, token }), [false, false, false]);
    const images = [named, named.replace("https", "http")].map(
      (at) => `<img src="${at}/set_kv?key=planted&value=1">`,
    );
    await page.setContent(images.join(""));
    await assert.rejects(
      page.goto(named.replace(NAME, "evil.test")),
      /ERR_CERT_COMMON_NAME_INVALID/,
    );
  });
  const { status, text } = await requestHttps(`${endpoint}/`, { ...node.tls });
  assert.deepEqual([status, text.includes("planted")], [200, false]);
});
