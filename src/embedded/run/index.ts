// The directory `run` in the data directory of an embedded member, through which other processes find that member.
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
