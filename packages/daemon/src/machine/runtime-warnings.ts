export interface RuntimeWarning {
  readonly text: string;
  readonly advice: string;
}

/** The first version of each maintained line with the security fixes that this release knows of. */
const FIXED_SINCE = ["22.23.2", "24.18.1", "26.5.1"] as const;

/** What is wrong with a version of Node.js, such as `v20.20.2`. Later lines pass. */
export function runtimeWarnings(version: string): readonly RuntimeWarning[] {
  const own = version.replace(/^v/, "");
  const line = FIXED_SINCE.find((fixed) => Number.parseInt(fixed, 10) === Number.parseInt(own, 10));
  if (own.localeCompare(line ?? FIXED_SINCE[2], "en", { numeric: true }) >= 0) return [];
  return [
    {
      text: `Node.js ${own} lacks security fixes`,
      advice: `use ${FIXED_SINCE.join(", ")}, or a later version of one of these lines`,
    },
  ];
}
