/** The dashboard in a real Chromium. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { eventually, installed, needs } from "@caucus/base/testing";
import type { Browser, BrowserContextOptions, Page, Route } from "playwright-core";

export const NEEDS_CHROMIUM: { readonly skip: string | false } = needs("chromium");

/** In `home`, Chromium looks for the authorities that it trusts. */
export async function launchBrowser(home?: string): Promise<Browser> {
  const { chromium } = await import("playwright-core");
  return await chromium.launch({
    executablePath: installed("chromium") ?? "",
    args: ["--no-proxy-server"],
    ...(home !== undefined && { env: { ...process.env, HOME: home } }),
  });
}

export const PHONE: BrowserContextOptions = { viewport: { width: 380, height: 700 } };

const FAILED_REQUEST = /^(Failed to load resource|WebSocket connection to)/;

export interface VisitOptions extends BrowserContextOptions {
  /** Like `expectFailedRequests`, for a page whose first requests may fail before it has loaded. */
  readonly failsAtOnce?: boolean;
}

export interface Visit extends AsyncDisposable {
  readonly page: Page;
  /** What the console has shown as errors, and uncaught ones. The visit fails unless it ends empty. */
  readonly errors: string[];
  /** Browsers log each request that fails, whatever the page does about it. From now on, that is no error. */
  expectFailedRequests(): void;
  /** Resolves once the text of the element matches. */
  shows(pattern: RegExp, selector?: string): Promise<unknown>;
  /** For a name that ends in "…", resolves once the dialog has read what it needs, and is open. */
  click(role: "button" | "link", name: string | RegExp, within?: string): Promise<void>;
  /** Types into the field with this label, and presses Enter. */
  enter(label: string | RegExp, text: string): Promise<void>;
  /** Goes to another view, such as `keys?key=a`, without a reload. */
  go(view: string): Promise<unknown>;
  /** Holds back the next request to this URL. The result resolves with it, once it was sent. */
  holdRequest(url: RegExp): Promise<() => Promise<Route>>;
  /** Reloads the page, which from then on neither polls nor watches, and so falls behind. */
  holdUpdates(): Promise<unknown>;
  /** Resolves once the element is wholly within the window, and within the list that has it. */
  hasInSight(selector: string): Promise<unknown>;
  /** Resolves once such an element has the focus, or something within one. */
  hasFocusIn(selector: string): Promise<unknown>;
  /** Fails for what axe-core finds serious, in the light and in the dark. */
  isAccessible(): Promise<void>;
}

export async function visit(
  browser: Browser,
  url: string,
  { failsAtOnce = false, ...options }: VisitOptions = {},
): Promise<Visit> {
  const context = await browser.newContext({
    ignoreHTTPSErrors: true,
    viewport: { width: 1_280, height: 800 },
    ...options,
  });
  const page = await context.newPage();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  let mayFail = failsAtOnce;
  page.on("console", (message) => {
    if (message.type() !== "error" || (mayFail && FAILED_REQUEST.test(message.text()))) return;
    errors.push(`${message.text()} ${message.location().url}`);
  });
  await page.goto(url);
  return {
    page,
    errors,
    expectFailedRequests() {
      mayFail = true;
    },
    shows: (pattern, selector = "main") =>
      eventually(`${selector} shows ${pattern}`, async () =>
        assert.match(await page.locator(selector).first().innerText(), pattern),
      ),
    async click(role, name, within = "body") {
      await page.locator(within).getByRole(role, { name, exact: true }).first().click();
      if (`${name}`.endsWith("…")) await page.locator("dialog").waitFor();
    },
    async enter(label, text) {
      await page.getByLabel(label).fill(text);
      await page.keyboard.press("Enter");
    },
    go: (view) => page.evaluate(`location.hash = ${JSON.stringify(`#/${view}`)}`),
    async holdRequest(url) {
      const held: Route[] = [];
      await page.route(url, (route) => void held.push(route), { times: 1 });
      return () => eventually(`a request to ${url}`, () => held[0] ?? false);
    },
    async holdUpdates() {
      await page.addInitScript(`{
        const set = setTimeout;
        window.setTimeout = (run, ms) => set(run, ms >= 500 ? 1e9 : ms);
      }`);
      await page.reload();
    },
    hasInSight: (selector) =>
      eventually(`${selector} is in sight`, () =>
        page.evaluate(`new Promise((resolve) =>
          new IntersectionObserver(([{ intersectionRatio }], observer) => {
            observer.disconnect();
            resolve(intersectionRatio > 0.99);
          }).observe(document.querySelector(${JSON.stringify(selector)})))`),
      ),
    hasFocusIn: (selector) =>
      eventually(`the focus is in ${selector}`, () =>
        page.evaluate(`document.activeElement.closest(${JSON.stringify(selector)}) !== null`),
      ),
    async isAccessible() {
      if (await page.evaluate("typeof axe === 'undefined'")) {
        await page.evaluate(
          readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"),
        );
      }
      for (const [colorScheme, rules] of [
        ["dark", '{ runOnly: ["color-contrast"], preload: false }'],
        ["light", "{ preload: false }"],
      ] as const) {
        await page.emulateMedia({ colorScheme });
        const found = await page.evaluate(`axe.run(${rules}).then(({ violations }) => violations
          .filter(({ impact }) => impact === "serious" || impact === "critical")
          .map(({ id, nodes }) => id + ": " + nodes[0].html + " " + nodes[0].failureSummary))`);
        assert.deepEqual(found, [], colorScheme);
      }
    },
    async [Symbol.asyncDispose]() {
      const seen = [...errors];
      await context.close();
      assert.deepEqual(seen, []);
    },
  };
}
