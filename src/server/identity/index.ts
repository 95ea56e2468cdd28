// The parts of a data directory that are used at startup: the identity file, the locks, and quarantined data. Start
// reading at member-record.ts.
export { awaitUnlocked, lockData, lockDataForReading } from "./data-lock.ts";
export { DirectoryChangedError, watchDirectories } from "./directory-watch.ts";
export {
  backupClusterOf,
  backupHash,
  type ClusterOrigin,
  clusterOriginOf,
  DamagedIdentityError,
  forcedFromOf,
  identityText,
  type MemberIdentity,
  readIdentity,
  unstartedMember,
} from "./identity-file.ts";
export { type DataLayout, dataLayout, isData, requireNoEtcdData, requireUnused } from "./layout.ts";
export { MemberRecord, type VotingBlocker } from "./member-record.ts";
export { moveToQuarantine, quarantinePath } from "./move-to-quarantine.ts";
export { deleteProvisionalId, ensureProvisionalId, randomId64, readProvisionalId } from "./provisional-id.ts";
export {
  beginQuarantine,
  deleteQuarantined,
  expiredQuarantined,
  listQuarantined,
  type QuarantineCause,
  type QuarantinedDirectory,
  quarantinedBytes,
} from "./quarantine.ts";
export { beginReading, resetStartupCrashCount, startupCrashCount } from "./reading-mark.ts";
export { countRepair, fitsBudget, REPAIRS_PER_DAY_MAX, recentRepairs } from "./repair-budget.ts";
