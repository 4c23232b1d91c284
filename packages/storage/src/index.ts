export { makeDirectory, syncDirectory } from "@caucus/base/internal/files";
export { divergedAdvice, forgetfulAdvice } from "./data-directory.ts";
export { discardStorage } from "./database/discard-data.ts";
export { engineOf } from "./database/engines.ts";
export { examineStorage, identityIn } from "./database/examine-storage.ts";
export type { StorageOptions, TableFilesLimit } from "./database/open-storage.ts";
export { openStorage } from "./database/open-storage.ts";
export type { Fence, FenceCheck, LogPosition, RecoveredLog } from "./fence/fence.ts";
export { checkFence, decodeFence, encodeFence, lowerFence, newFence } from "./fence/fence.ts";
export type { FenceWrite } from "./fence/fence-slots.ts";
export { FENCE_FILE_BYTES, FENCE_SLOT_BYTES, FenceSlots } from "./fence/fence-slots.ts";
export type { IdentityStore, StoredIdentity } from "./identity.ts";
export { newIdentity, PROMISE_BYTES_MAX } from "./identity.ts";
export type { Defer, MemoryStorageOptions } from "./memory/open-memory-storage.ts";
export {
  DeferredJournal,
  MemoryIdentityStore,
  MemoryStorage,
  openMemoryStorage,
} from "./memory/open-memory-storage.ts";
export { FIRST_GENERATION, StorageImage } from "./memory/storage-image.ts";
export type {
  DiskReading,
  DiskSpace,
  EngineChoice,
  EngineName,
  OpenedStorage,
  StorageCounts,
  StorageMeter,
} from "./ports.ts";
export { isDataDirectory, refuseStrayFiles } from "./recognize-data.ts";
export type { DiskState } from "./space/disk-state.ts";
export { DISK_STATES, isShortOfRoom } from "./space/disk-state.ts";
export { examineSpace, timeFsync } from "./space/examine-disk.ts";
export { makeWritable } from "./space/reserve.ts";
export {
  createStorage,
  openExistingStorage,
  replaceStorage,
  type StagingOptions,
} from "./staged-storage.ts";
export { diskRefusal } from "./storage-failure.ts";
export type {
  FenceStep,
  Journal,
  JournalCallback,
  LogWrite,
  StorageWrite,
} from "./storage-write.ts";
export { isSynced } from "./storage-write.ts";
