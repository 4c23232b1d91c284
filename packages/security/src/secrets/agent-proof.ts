/**
 * An agent has no certificate. To members that demand one, it proves with this header that it has the
 * agent secret. The header gives no rights, and goes only to members that TLS has verified.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { Secret } from "./secret.ts";
import type { SecretRing } from "./secret-ring.ts";

export const AGENT_PROOF_HEADER = "caucus-agent-proof";

const proofs = new WeakMap<Secret, string>();

export function agentProofOf(secret: Secret): string {
  const proof =
    proofs.get(secret) ??
    createHmac("sha256", secret.gossipKey()).update("caucus 1 agent proof").digest("base64url");
  proofs.set(secret, proof);
  return proof;
}

export function isAgentProof(ring: SecretRing, text: string): boolean {
  const shown = Buffer.from(text);
  return ring
    .map((secret) => Buffer.from(agentProofOf(secret)))
    .some((proof) => proof.length === shown.length && timingSafeEqual(proof, shown));
}
