import { aesGcm, type SealCrypto } from "@caucus/chitchat";
import type { Dice } from "./dice.ts";

/** The real cipher of sealed gossip, with sessions that the seed decides. */
export function seededCrypto(dice: Dice): SealCrypto {
  return {
    ...aesGcm,
    randomBytes: (length) => Uint8Array.from({ length }, () => dice.integer(256)),
  };
}
