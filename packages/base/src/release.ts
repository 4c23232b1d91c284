/** Which releases share a cluster. `npm run setversion` writes the two numbers. */

export const RELEASE: string = "0.11.0";
/** The oldest release with whose members this one works. */
export const PREVIOUS_RELEASE: string = "0.10.0";

/** Orders releases by their first two numbers. NaN for a text that names no release. */
export function rankOfRelease(release: string): number {
  const [, major, minor] = /^(\d{1,4})\.(\d{1,4})\.[\w .+-]{1,40}$/.exec(release) ?? [];
  return Number(major) * 10_000 + Number(minor);
}

export function isReleaseTooOld(release: string): boolean {
  return rankOfRelease(release) < rankOfRelease(PREVIOUS_RELEASE);
}

/** N57: the one refusal of an older member. Its advice follows a semicolon. */
export function describeOldMember(who: string, release: string): string {
  return (
    `${who} runs Caucus ${release}, but members of ${RELEASE} work only with ${PREVIOUS_RELEASE} or later; ` +
    `upgrade through ${PREVIOUS_RELEASE}, one release at a time, or stop all members and start them with ${RELEASE}`
  );
}
