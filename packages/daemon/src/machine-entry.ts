/** What a node needs of its machine. It is apart, so that it can be checked before the rest is loaded. */

export { MEMBER_FILES, openFilesMax, RAISE_LIMIT, requireOpenFiles } from "./machine/open-files.ts";
export { runtimeWarnings } from "./machine/runtime-warnings.ts";
