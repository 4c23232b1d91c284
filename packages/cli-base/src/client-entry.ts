/** For commands that ask a cluster. It is apart, so that a node does not load the client. */

export { accessVariables } from "./client/access-layers.ts";
export { accessOptions } from "./client/access-options.ts";
export { askNode, askNodes, type NodeRequest } from "./client/ask-nodes.ts";
export {
  CLIENT_SCHEMA,
  type ClientFlags,
  clientOf,
  DEFAULT_ENDPOINTS,
  endpointAt,
} from "./client/client-schema.ts";
export {
  missingProfile,
  PROFILE_FIELDS,
  profileDirectory,
  profilePath,
  readProfile,
} from "./client/profiles.ts";
