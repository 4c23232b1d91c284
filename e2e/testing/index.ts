export {
  needs,
  needsRoot,
  outputOf,
  REPOSITORY,
  run,
  start,
  temporaryFolder,
  textOf,
} from "./programs.ts";
export { routesTo } from "./traffic.ts";
