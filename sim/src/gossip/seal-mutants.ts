/** Bugs planted in sealed gossip. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const chitchat = patchesOf("chitchat");

export const SEAL_MUTANTS: readonly Mutant[] = [
  mutant(
    "seal: nonce reused",
    chitchat("wire/seal-codec", "writer.u64(counter);", "writer.u64(counter % 256);"),
  ),
  mutant("seal: one key for all sessions", chitchat("aes-gcm", ".update(session)", "")),
  mutant("seal: tag not checked", chitchat("aes-gcm", "return undefined;", "")),
  mutant(
    "seal: header not authenticated",
    chitchat("aes-gcm", "cipher.setAAD(pooled(header));", ""),
    chitchat("aes-gcm", "decipher.setAAD(header);", ""),
  ),
  mutant(
    "seal: replay window off",
    chitchat("core/seal/sender-sessions", "session.window.add(counter);", ""),
  ),
  mutant(
    "seal: replay window forgotten too early",
    chitchat("core/seal/sender-sessions", "nowMs - heardMs > this.#config.ageMsMax", "true"),
  ),
  mutant(
    "seal: session not checked",
    chitchat("core/seal/own-session", "this.isOwn(addressee) && ", ""),
  ),
  mutant(
    "seal: age not checked",
    chitchat("core/seal/own-session", " && ageMs <= this.#config.ageMsMax", ""),
  ),
  mutant(
    "seal: plain gossip accepted",
    chitchat("core/seal/seal", 'this.#config.mode() === "required"', "false"),
  ),
  mutant(
    "seal: greetings without limit",
    chitchat("core/seal/seal", "nowMs - lastMs < GREETING_INTERVAL_MS", "false"),
  ),
  mutant(
    "seal: only the first key opens",
    chitchat("core/seal/sender-sessions", ".keys().find(", ".keys().slice(0, 1).find("),
  ),
  mutant(
    "seal: mixed node sends no hello",
    chitchat("core/seal/seal-peer", "return isHelloDue;", "return false;"),
  ),
];
