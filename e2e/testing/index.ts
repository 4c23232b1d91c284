export { needs } from "@caucus/base/testing";
export { ConsulApi } from "../consul/consul-api.ts";
export { type ConsulSettings, launchConsul } from "./consul-process.ts";
export {
  needsRoot,
  outputOf,
  REPOSITORY,
  run,
  start,
  temporaryFolder,
  textOf,
} from "./programs.ts";
export { turnReadOnlyBetweenSyncs } from "./read-only-disk.ts";
export { runRecipe } from "./recipes.ts";
export { starve } from "./starve.ts";
export { routesTo } from "./traffic.ts";
