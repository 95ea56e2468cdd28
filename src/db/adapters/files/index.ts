// The locks and small files of a data directory. This index lets a simulation load them without the engine.
export { makeDirectory } from "../directories.ts";
export {
  DirectoryInUseError,
  type DirectoryLock,
  directoryInUseError,
  isFileLocked,
  isLockFile,
  lockDirectory,
  lockDirectoryForReading,
  tryLockDirectory,
} from "../directory-lock.ts";
export { type FileSystem, NODE_FILES } from "./file-system.ts";
