import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { installed } from "@caucus/base/testing";
import type * as Library from "@caucus/client";
import type { JSHandle, Page } from "playwright-core";

const ROOT = new URL("../../", import.meta.url);
const imports = {
  "@caucus/base": "/dist/node_modules/@caucus/base/src/index.js",
  "@caucus/client": "/dist/node_modules/@caucus/client/src/index.js",
  "eventsource-parser": "/node_modules/eventsource-parser/dist/index.js",
};
const HTML = `<script type="importmap">${JSON.stringify({ imports })}</script>`;

export interface BrowserPage {
  readonly page: Page;
  readonly origin: string;
  readonly library: JSHandle<typeof Library>;
}

export interface PageOptions {
  /** Such as `http://app.test`. All names in `.test` lead to this machine. Default: an IP address. */
  readonly origin?: string;
  /** Where Chromium finds the CAs that its user trusts. */
  readonly home?: string;
}

/** A page in Chromium that has loaded the client as it is built. Fails if it has an uncaught error. */
export async function withPage(
  body: (opened: BrowserPage) => Promise<void>,
  { home, ...options }: PageOptions = {},
): Promise<void> {
  const { chromium } = await import("playwright-core");
  const server = createServer(async ({ url = "" }, response) => {
    const isScript = /^[\w@/-]+\.js$/.test(url);
    response.setHeader("content-type", isScript ? "text/javascript" : "text/html");
    response.end(isScript ? await readFile(new URL(`.${url}`, ROOT)) : HTML);
  });
  await once(server.unref().listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { origin = `http://${address}` } = options;
  const browser = await chromium.launch({
    executablePath: installed("chromium") ?? "",
    args: [
      "--no-proxy-server",
      `--host-resolver-rules=MAP *.test:80 ${address},MAP *.test 127.0.0.1`,
    ],
    ...(home && { env: { ...process.env, HOME: home } }),
  });
  try {
    const page = await browser.newPage();
    const errors: Error[] = [];
    page.on("pageerror", (error) => errors.push(error));
    await page.goto(origin);
    await body({
      page,
      origin,
      library: await page.evaluateHandle(() => import("@caucus/client")),
    });
    if (errors.length > 0) throw errors[0];
  } finally {
    await browser.close();
    server.close();
  }
}
