/**
 * The only way in which a page, an error or the doctor proposes a recovery. Whoever is cut off sees the same as if the
 * other voters were gone, and a recovery would then split the cluster.
 */
export const RECOVERY_ADVICE: string =
  "look at the other members first, since they may still work; only if most voters are gone for good, see caucus recover --help";
