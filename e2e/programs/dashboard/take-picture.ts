/** `npm run picture -w @caucus/e2e`: replaces the manual's picture of the dashboard, after a minute of light load. */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { RegistryCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { launchBrowser, visit } from "./visit.ts";

const PICTURE = fileURLToPath(new URL("../../../docs/dashboard.png", import.meta.url));
const LOAD_MS = 60_000;

await using cluster = await RegistryCluster.start({ size: 3 });
for (const name of ["web-a", "web-b"]) await cluster.addAgent(name);
const url = `http://${(await cluster.members.leader()).apiAddress}`;
const client = createClient({ endpoints: [url] });
await using browser = await launchBrowser();
await using ui = await visit(browser, `${url}/ui/`);
for (const endMs = performance.now() + LOAD_MS; performance.now() < endMs; await sleep(10)) {
  await client.write("config/greeting", "hello");
  await Promise.all([client.get("config/greeting"), client.get("config/absent")]);
}
await ui.shows(/Healthy/);
await ui.page.screenshot({ path: PICTURE, fullPage: true });
