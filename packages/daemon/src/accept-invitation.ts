/** The new member's side of an invitation. */

import { existsSync } from "node:fs";
import type { RedeemedBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { saveWhole } from "@caucus/base/private-files";
import { readSmallFile, systemCode } from "@caucus/cli-base";
import { askNodes } from "@caucus/cli-base/client";
import { nodeTransport } from "@caucus/client";
import {
  authorityBundle,
  CLUSTER_SERVER_NAME,
  type Invitation,
  parseInvitation,
} from "@caucus/security";

/** Longer than a member takes to give up, so that an invitation is not used up unheard. */
const TIMEOUT_MS = 15_000;

/**
 * Exchanges the invitation for the secret, unless `secretFile` exists. Resolves with the addresses
 * to join; undefined if the invitation has been used and thrown away. Rejects with CaucusError.
 */
export async function acceptInvitation(
  invitationFile: string,
  secretFile: string,
): Promise<readonly string[] | undefined> {
  const hasSecret = existsSync(secretFile);
  if (hasSecret && !existsSync(invitationFile)) return undefined;
  const invitation = parseInvitation((await readSmallFile(invitationFile)).trim(), invitationFile);
  if (!hasSecret) await writeDurably(secretFile, () => redeem(invitation));
  return invitation.rpc;
}

/** H122: TLS fails before anything is sent, unless the invitation's CA vouches for the node. */
async function redeem({ api, authority, code }: Invitation): Promise<string> {
  const ca = await authorityBundle([authority]);
  const { secrets } = await askNodes<RedeemedBody>(
    api.map((address) => `https://${address}`),
    {
      transport: nodeTransport({ ca, servername: CLUSTER_SERVER_NAME }),
      path: "/api/auth/invitations/redeem",
      body: { code },
      timeoutMs: TIMEOUT_MS,
    },
  );
  return `${secrets.join("\n")}\n`;
}

/** Opens the file before it asks for the content, so that a wrong path costs no invitation. */
async function writeDurably(path: string, content: () => Promise<string>): Promise<void> {
  await saveWhole(path, async (file) => file.writeFile(await content())).catch((cause: unknown) => {
    if (cause instanceof CaucusError || systemCode(cause) === undefined) throw cause;
    const message = `${path} can't be written (${systemCode(cause)})`;
    throw new CaucusError("invalid_argument", message, { cause });
  });
}
