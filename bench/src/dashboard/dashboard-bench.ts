/**
 * `npm run bench -- dashboard [--minutes 10]`: what each open page of the dashboard asks of a busy
 * cluster, how its long lists scroll, and whether its memory grows. Needs `chromium`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { installed, withCluster } from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { type Browser, chromium, type Page } from "playwright-core";
import { targetOf } from "../load/http-load.ts";
import { writeKeys } from "../load/write-keys.ts";
import { printTable } from "../report/print-table.ts";

const KEYS = 100_000;
const INSTANCES = 5_000;
const HOSTS = 50;
const FRAMES = 600;
const PIXELS_PER_FRAME = 96;
const SAMPLES = 5;

const VIEWS: Readonly<Record<string, string>> = {
  cluster: "cluster",
  "100,000 keys": "keys?prefix=many/",
  "a key's history": "keys?prefix=busy/&key=busy/0&view=history",
  "5,000 instances": "services?service=many",
  "leases and locks": "leases",
  operations: "operations",
};

export async function benchDashboard(args: readonly string[]): Promise<void> {
  const options = { minutes: { type: "string", default: "10" } } as const;
  const minutes = Number(parseArgs({ args: [...args], options }).values.minutes);
  const executablePath = installed("chromium");
  if (executablePath === undefined) return console.error("chromium is not installed");
  await withCluster({ ports: "shared" }, async (cluster) => {
    const leader = await cluster.leader();
    const address = `http://${leader.apiAddress}`;
    const client = createClient({ endpoints: [address], timeoutMs: 30_000 });
    await writeKeys(targetOf(leader), KEYS, (number) => `many/${String(number).padStart(6, "0")}`);
    await fillRegistry(client, address);
    const stop = new AbortController();
    const busy = keepBusy(client, stop.signal);
    const browser = await chromium.launch({ executablePath, args: ["--no-proxy-server"] });
    try {
      const open = (name: string): Promise<Page> =>
        pageAt(browser, `${address}/ui/#/${VIEWS[name]}`);
      await printScrolling(open);
      await printOpenPages(open, minutes);
    } finally {
      stop.abort();
      await Promise.all([busy, browser.close()]);
    }
  });
}

function register(client: Client, number: number, version: number): Promise<unknown> {
  const instance = { id: `many-${number}`, port: 8_080, tags: [`v${version}`] };
  return client.services.register("many", {
    ...instance,
    node: `host-${number % HOSTS}`,
    address: "127.0.0.1",
  });
}

async function fillRegistry(client: Client, address: string): Promise<void> {
  for (let host = 0; host < HOSTS; host++) {
    const body = JSON.stringify({ Node: `host-${host}`, Address: "127.0.0.1" });
    await (await fetch(`${address}/v1/catalog/register`, { method: "PUT", body })).text();
  }
  for (let first = 0; first < INSTANCES; first += 50)
    await Promise.all(Array.from({ length: 50 }, (_, at) => register(client, first + at, 0)));
}

/** Each second up to 100 writes, half of them among the listed keys, five leases and five instances. */
async function keepBusy(client: Client, signal: AbortSignal): Promise<void> {
  for (let turn = 1; !signal.aborted; turn++) {
    const keys = [`busy/${turn % 10}`, `many/${String(turn % KEYS).padStart(6, "0")}`];
    const writes = keys.map((key) => client.write(key, `${turn}`));
    const rare =
      turn % 10 === 0
        ? [register(client, turn % INSTANCES, turn), client.leases.grant(10_000)]
        : [];
    await Promise.all([...writes, ...rare, sleep(20)]);
  }
}

async function pageAt(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
  await page.goto(url);
  await page.locator("main .panel").first().waitFor();
  return page;
}

type Open = (name: string) => Promise<Page>;

async function printScrolling(open: Open): Promise<void> {
  const rows: (string | number)[][] = [];
  for (const [name, label] of [
    ["100,000 keys", "Keys"],
    ["5,000 instances", "Instances"],
  ] as const) {
    const page = await open(name);
    const list = `.long-list:has(ul[aria-label^="${label}"])`;
    await page.locator(`${list} li`).first().waitFor();
    const { gaps, passed, loaded, drawn } = await page.evaluate<Scrolled>(scrolling(list));
    gaps.sort((a, b) => a - b);
    const gap = (share: number): string => gaps[Math.floor(gaps.length * share)]?.toFixed(0) ?? "";
    rows.push([name, gap(0.5), gap(0.99), passed, loaded, drawn]);
    await page.close();
  }
  printTable(
    ["scrolling", "frame ms, median", "p99", "rows passed", "loaded", "in the document"],
    rows,
  );
}

interface Scrolled {
  readonly gaps: number[];
  readonly passed: number;
  readonly loaded: number;
  readonly drawn: number;
}

function scrolling(selector: string): string {
  return `(async () => {
    const list = document.querySelector(${JSON.stringify(selector)});
    const gaps = [];
    for (let last = await new Promise(requestAnimationFrame); gaps.length < ${FRAMES}; ) {
      list.scrollTop += ${PIXELS_PER_FRAME};
      const now = await new Promise(requestAnimationFrame);
      gaps.push(now - last);
      last = now;
    }
    const rows = (pixels) => Math.round(pixels / list.querySelector("li").offsetHeight);
    const drawn = list.querySelectorAll("li").length;
    return { gaps, passed: rows(list.scrollTop), loaded: rows(list.scrollHeight), drawn };
  })()`;
}

/** All are open at once. A request is one over HTTP, or a message on the WebSocket. */
async function printOpenPages(open: Open, minutes: number): Promise<void> {
  const stepMs = (minutes * 60_000) / SAMPLES;
  const rows = await Promise.all(
    Object.keys(VIEWS).map(async (name) => {
      const page = await open(name);
      const tools = await page.context().newCDPSession(page);
      let requests = 0;
      for (const event of ["Network.requestWillBeSent", "Network.webSocketFrameSent"] as const)
        tools.on(event, () => requests++);
      await tools.send("Network.enable", { maxTotalBufferSize: 0, maxResourceBufferSize: 0 });
      const began = performance.now();
      const megabytes: string[] = [];
      while (megabytes.length < SAMPLES) {
        await sleep(stepMs);
        await tools.send("HeapProfiler.collectGarbage");
        megabytes.push(((await tools.send("Runtime.getHeapUsage")).usedSize / 1e6).toFixed(1));
      }
      const perSecond = (1_000 * requests) / (performance.now() - began);
      return [name, perSecond.toFixed(1), megabytes.join(", ")];
    }),
  );
  console.log();
  printTable(["open page", "requests/s", `heap MB, every ${stepMs / 1_000} s`], rows);
}
