export interface RuntimeWarning {
  readonly text: string;
  readonly advice: string;
}

/** The first version with the security fixes that this release knows of. */
const FIXED_SINCE = "26.5.1";

/** What is wrong with a version of Node.js, such as `v26.1.0`. */
export function runtimeWarnings(version: string): readonly RuntimeWarning[] {
  const own = version.replace(/^v/, "");
  if (own.localeCompare(FIXED_SINCE, "en", { numeric: true }) >= 0) return [];
  return [{ text: `Node.js ${own} lacks security fixes`, advice: `use ${FIXED_SINCE} or newer` }];
}
