/** `caucus secret`: makes the secret of a cluster, and follows its rotation. */

import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  type Environment,
  ExitError,
  readSecretRing,
  SECRET_SCHEMA,
  type SecretFlags,
  withPrivateOutput,
} from "@caucus/cli-base";
import { authorityBundle, authorityPin, createSecret, type SecretRing } from "@caucus/security";
import { SECRET_STATUS_COMMAND } from "./secret-status-command.ts";

const CREATE_COMMAND: CliCommand = defineCommand({
  name: "secret create",
  summary: "prints a new secret for a cluster",
  about: [
    "Prints one line. Redirect it to a file, which becomes private, and give that to every member with --secret-file. Whoever has the secret can do everything in the cluster.",
  ],
  schema: {},
  async run(_flags, { stdout }) {
    await withPrivateOutput(stdout, (write) => write(`${createSecret().reveal()}\n`));
    return "ok";
  },
});

const AGENT_COMMAND: CliCommand = defineCommand({
  name: "secret agent",
  summary: "derives the agents' less privileged secret",
  about: [
    "Prints one line for each secret of the cluster. With it, an agent can gossip and verify the members, but it can't become a member or root.",
  ],
  schema: SECRET_SCHEMA,
  async run(flags, { environment, stdout }) {
    const ring = await requireRing(flags, environment);
    const lines = ring.map((one) => `${(one.kind === "agent" ? one : one.agent).reveal()}\n`);
    await withPrivateOutput(stdout, (write) => write(lines.join("")));
    return "ok";
  },
});

const CA_COMMAND: CliCommand = defineCommand({
  name: "secret ca",
  summary: "prints the CA certificate with which clients verify the nodes",
  about: [
    "Prints one certificate for each secret, as PEM, without contacting a node. The certificates are public.",
  ],
  schema: {
    ...SECRET_SCHEMA,
    pin: { type: "flag", settableBy: "flag", doc: "Prints the value for --ca-pin instead." },
  },
  async run(flags, { environment, stdout }) {
    const ring = await requireRing(flags, environment);
    const pins = ring.map(({ authorityPublicKey }) => authorityPin(authorityPublicKey));
    stdout.write(flags.pin ? `${pins.join()}\n` : await authorityBundle(ring));
    return "ok";
  },
});

export const SECRET_COMMAND: CliCommand = defineCommandGroup({
  name: "secret",
  summary: "makes and rotates the secret that secures a cluster",
  about: [
    "One secret turns on TLS, sealed gossip and authentication. See docs/operating/security.md.",
  ],
  commands: [CREATE_COMMAND, AGENT_COMMAND, CA_COMMAND, SECRET_STATUS_COMMAND],
});

async function requireRing(flags: SecretFlags, environment: Environment): Promise<SecretRing> {
  const ring = await readSecretRing(flags, environment);
  if (ring === undefined)
    throw new ExitError("usage", "the cluster's secret is missing: add --secret-file FILE");
  return ring;
}
