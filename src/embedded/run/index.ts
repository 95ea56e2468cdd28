// The `run` subdirectory of an embedded member's data directory. It contains the sockets through which other processes
// reach the member, and the files that record which process holds which locks.
export { type Holder, holdersIn, LockLeases, readSeries, seriesOf } from "./holders.ts";
export { PinnedDirectory } from "./pinned-directory.ts";
export { nameOf, ownIdentity, type ProcessIdentity, procStatFields, stateOf } from "./process-identity.ts";
export {
  connectToMember,
  EMBEDDED_ENDPOINT,
  hasRunningMember,
  newTemporaryPath,
  recordSocketDirectory,
  runDirectoryOf,
  type SocketName,
  socketDirectoryOf,
  socketIn,
  socketOf,
} from "./run-directory.ts";
