export { needs } from "@caucus/base/testing/internal";
export {
  needsRoot,
  outputOf,
  REPOSITORY,
  run,
  start,
  temporaryFolder,
  textOf,
} from "./programs.ts";
export { routesTo } from "./traffic.ts";
