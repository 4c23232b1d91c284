/** Judges the agents among the given endpoints. The survey misses them, since they pass its requests on. */

import { accessOptions, askNode, type ClientFlags } from "@caucus/cli-base/client";
import { createClient } from "@caucus/client";
import { type Finding, findingsOf, ok, problem, type Verdict, warning } from "./finding.ts";
import { checkClients, judgeConsulFiles, judgeOwnCertificate } from "./node-checks.ts";
import { refusalsAt, Scrape } from "./survey.ts";
import { checkTables } from "./table-checks.ts";

/** What every healthy agent says in `/readyz`, and no member does. */
const OF_AGENTS = /^(this node was started without --id|requests for the cluster are passed on)/;
const ADVICE =
  "read its log; check its --seed, its --agent-token-file, and the network to the members";

export const MEMBERS_UNCHECKED: readonly Finding[] = findingsOf({
  agents: [
    warning(
      "the members are not checked, because only an agent has answered for them",
      "give --endpoint the address of a member, with https:// if the cluster has a secret",
    ),
  ],
});

export async function judgeAgents(flags: ClientFlags): Promise<readonly Finding[]> {
  // The survey reports the endpoints that don't answer.
  const verdicts = await Promise.all(
    flags.endpoint.map((endpoint) => checkAgent(flags, endpoint).catch(() => [])),
  );
  const clients = await Promise.all(flags.endpoint.map((endpoint) => clientsOf(flags, endpoint)));
  return findingsOf({ agents: verdicts.flat(), clients: clients.flat() });
}

async function clientsOf(flags: ClientFlags, endpoint: string): Promise<Verdict[]> {
  const access = { ...accessOptions(flags), timeoutMs: flags.timeoutMs };
  const { clients, of_agent: isOfAgent } = await refusalsAt(endpoint, access);
  return checkClients({ refusedClients: isOfAgent ? clients : [] }).map((verdict) => ({
    ...verdict,
    text: `the agent at ${endpoint}: ${verdict.text}`,
  }));
}

async function checkAgent(flags: ClientFlags, endpoint: string): Promise<Verdict[]> {
  const access = { ...accessOptions(flags), timeoutMs: flags.timeoutMs };
  const { ready, reasons } = await createClient({ ...access, endpoints: [endpoint] }).health(
    endpoint,
  );
  const warnings = reasons.filter((reason) => !OF_AGENTS.test(reason));
  if (!ready) return [];
  const who = `the agent at ${endpoint}`;
  const strict = await askNode(endpoint, { ...access, path: "/readyz?strict" }, [200, 503]);
  if (strict.status === 503) {
    // Without a member, an agent may be unable to check the credential, and then gives no reasons.
    const why = warnings.join("; ") || "it reaches no member, or the members refuse its token";
    return [problem(`${who} is not ready: ${why}`, ADVICE)];
  }
  if (warnings.length === reasons.length) return [];
  const scraped = await askNode(endpoint, { ...access, path: "/metrics/prometheus" }).catch(
    () => undefined,
  );
  const tables = checkTables([new Scrape(scraped?.text ?? "")]).filter(
    ({ severity }) => severity !== "ok",
  );
  return [
    ok("ready"),
    ...warnings
      .filter((text) => tables.length === 0 || !text.startsWith("the gossip table is"))
      .map((text) => judgeConsulFiles(text) ?? judgeOwnCertificate(text) ?? warning(text, ADVICE)),
    ...tables,
  ].map((verdict) => ({ ...verdict, text: `${who}: ${verdict.text}` }));
}
