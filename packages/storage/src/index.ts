export { divergedAdvice, forgetfulAdvice } from "./data-directory.ts";
export { discardStorage } from "./database/discard-data.ts";
export { examineStorage, identityIn } from "./database/examine-storage.ts";
export { openStorage, type TableFilesLimit } from "./database/open-storage.ts";
export { checkFence, type Fence, lowerFence, newFence } from "./fence/fence.ts";
export { type IdentityStore, newIdentity, type StoredIdentity } from "./identity.ts";
export {
  DeferredJournal,
  MemoryIdentityStore,
  MemoryStorage,
  openMemoryStorage,
} from "./memory/open-memory-storage.ts";
export { StorageImage } from "./memory/storage-image.ts";
export type {
  DiskReading,
  DiskSpace,
  EngineChoice,
  EngineName,
  OpenedStorage,
  StorageCounts,
  StorageMeter,
} from "./ports.ts";
export type { Loadable, ReaderJob, ReaderThreads } from "./readers/reader-jobs.ts";
export { isDataDirectory, refuseStrayFiles } from "./recognize-data.ts";
export { whyNoRocksDb } from "./rocksdb/load-problem.ts";
export { DISK_STATES, type DiskState, isShortOfRoom } from "./space/disk-state.ts";
export { examineSpace, timeFsync } from "./space/examine-disk.ts";
export { makeWritable } from "./space/reserve.ts";
export {
  createStorage,
  openExistingStorage,
  replaceStorage,
  type StagingOptions,
} from "./staged-storage.ts";
export { diskRefusal } from "./storage-failure.ts";
