import type { SecretsBody } from "@caucus/api";
import { CaucusError, printable } from "@caucus/base";
import { type CliCommand, defineCommand, jsonText, tableText } from "@caucus/cli-base";
import { accessOptions, askNodes, CLIENT_SCHEMA, type ClientFlags } from "@caucus/cli-base/client";
import { createClient } from "@caucus/client";
import { type NodeSecrets, nextStep } from "./next-step.ts";

interface Survey {
  readonly nodes: NodeSecrets[];
  readonly silent: { readonly node: string; readonly error: string }[];
}

export const SECRET_STATUS_COMMAND: CliCommand = defineCommand({
  name: "secret status",
  summary: "shows which secrets each node has, and which rotation step is safe now",
  about: [
    "Queries every member, and reads the secrets of the live agents from gossip and the registry. Use it between the steps of a rotation, and while you secure a running cluster. The exit code is 11 as long as you must wait.",
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, { stdout }) {
    const found = await survey(flags);
    const next = nextStep(
      found.nodes,
      found.silent.map(({ node }) => node),
    );
    const advice = next.advice.split("\n").map(printable).join("\n");
    stdout.write(flags.json ? jsonText({ ...found, ...next }) : `${textOf(found)}\n\n${advice}\n`);
    return next.step === "wait" ? "conditionFailed" : "ok";
  },
});

async function survey(flags: ClientFlags): Promise<Survey> {
  const options = { ...accessOptions(flags), timeoutMs: flags.timeoutMs };
  const known = await createClient({ endpoints: flags.endpoint, ...options }).members();
  const members = known.filter(({ role }) => role !== undefined);
  const { nodes, silent }: Survey = { nodes: [], silent: [] };
  // An agent may listen only on the loopback of its machine, so gossip has to speak for it.
  for (const { id: node, role, secretIds = [], securityMode: mode, state } of known) {
    if (role !== undefined || state !== "live") continue;
    const secrets = secretIds.map((id) => ({ id, connections: 0 }));
    if (mode === undefined) silent.push({ node, error: "it announces no secret" });
    else nodes.push({ node, mode, secrets, plain_connections: 0 });
  }
  const asked = members.map(({ apiAddress, id: node }) =>
    askNodes<SecretsBody>([`https://${apiAddress}`], { ...options, path: "/api/secrets" }).then(
      (body) => nodes.push({ ...body, node }),
      (thrown: unknown) => silent.push({ node, error: CaucusError.from(thrown).message }),
    ),
  );
  await Promise.all(asked);
  nodes.sort((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }));
  return { nodes, silent };
}

function textOf({ nodes, silent }: Survey): string {
  const rows = nodes.map(({ mode, node, plain_connections, secrets }) => {
    const [used = "-", ...others] = secrets.map(({ id }) => id);
    return [node, mode, used, others.join() || "-", String(plain_connections)];
  });
  const table = tableText([["NODE", "MODE", "USES", "ALSO ACCEPTS", "PLAIN CONNECTIONS"], ...rows]);
  return [table, ...silent.map(({ error, node }) => printable(`node ${node}: ${error}`))].join(
    "\n",
  );
}
