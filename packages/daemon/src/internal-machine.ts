/** What a node needs of its machine. It is apart, so that it can be checked before the rest is loaded. */

export { engineWarnings, runtimeWarnings } from "./machine/engine-warnings.ts";
export { MEMBER_FILES, openFilesMax, RAISE_LIMIT, requireOpenFiles } from "./machine/open-files.ts";
