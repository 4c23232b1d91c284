/** What other packages of Caucus need from this one. It is not offered, and may change. */

export type { Loadable, ReaderJob, ReaderThreads } from "./readers/reader-jobs.ts";
