import type { SecretsBody } from "@caucus/api";

/** What one node has said about its secrets. */
export interface NodeSecrets extends SecretsBody {
  readonly node: string;
}

export interface NextStep {
  /** For scripts. Anything but `wait` means that the last change has reached every node. */
  readonly step: "wait" | "require" | "add" | "swap" | "swap-or-remove";
  readonly advice: string;
}

/** Which step of a migration or rotation is safe. `silent` names the nodes that have not answered. */
export function nextStep(nodes: readonly NodeSecrets[], silent: readonly string[]): NextStep {
  if (silent.length > 0 || nodes.length === 0) {
    return wait(
      `nothing is known about node ${silent.join(", ")}. If it runs with the secret, use a machine that reaches its own address, and not only a load balancer. Otherwise start it with the secret, or remove it.`,
    );
  }
  const used = new Set(nodes.map(({ secrets }) => secrets[0]?.id));
  const all = new Set(nodes.flatMap(({ secrets }) => secrets.map(({ id }) => id)));
  for (const id of all) {
    const lacking = nodes.filter(({ secrets }) => !secrets.some((secret) => secret.id === id));
    if (lacking.length === 0) continue;
    const remedy = used.has(id)
      ? "Others use it, so add it there at once."
      : "Add it there, or remove it from the others.";
    return wait(
      `secret ${id} is missing on node ${lacking.map(({ node }) => node).join(", ")}. ${remedy}`,
    );
  }
  if (used.size > 1)
    return wait("the nodes use different secrets. Put the new one first on all of them.");
  return nodes.some(({ mode }) => mode === "mixed")
    ? ofMigration(nodes)
    : ofRotation(nodes, [...all]);
}

function ofMigration(nodes: readonly NodeSecrets[]): NextStep {
  const plain = sum(nodes.map((node) => node.plain_connections));
  if (plain > 0)
    return wait(`plain connections are still open (${plain}). Move their clients to https.`);
  return {
    step: "require",
    advice:
      "Safe now, if every client has a credential: restart one node after the other without --security-mode mixed.",
  };
}

/** Nodes can't tell which of two secrets is the newer one. */
function ofRotation(nodes: readonly NodeSecrets[], [used, ...others]: readonly string[]): NextStep {
  if (others.length === 0) {
    return {
      step: "add",
      advice: `All nodes have only secret ${used}. To rotate it, add a new one as the second line everywhere.`,
    };
  }
  const swap = `All nodes use ${used}, and also accept ${others.join(" and ")}.\nIf that is the new secret: give clients both CAs; then it is safe to put it first.\nIf it is the old one:`;
  const open = sum(nodes.flatMap(({ secrets }) => secrets.slice(1).map((one) => one.connections)));
  return open === 0
    ? { step: "swap-or-remove", advice: `${swap} it is safe to remove it.` }
    : {
        step: "swap",
        advice: `${swap} removing it would close connections (${open}). They are this command's own if its file is not swapped yet.`,
      };
}

function wait(why: string): NextStep {
  return { step: "wait", advice: `No further step is safe yet: ${why}` };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
