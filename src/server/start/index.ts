// Member startup, shared by the real server and the simulator. It therefore imports neither the engine nor the
// client listeners. Start reading at open-member.ts.

export { ServerConfigError } from "../config/config-error.ts";
export type { StartConfig } from "../config/start-config.ts";
export {
  backupClusterOf,
  DirectoryChangedError,
  dataLayout,
  identityText,
  type MemberIdentity,
  readIdentity,
  readProvisionalId,
} from "../identity/index.ts";
export { ANNOUNCE_PATH, JOIN_PATH, type PeerAccess, requestJoin } from "../peers/index.ts";
export type { StorageAdapters } from "../storage/storage-adapters.ts";
export type { UndecidedCause } from "./auto-start.ts";
export { firstIdentity } from "./bootstrap.ts";
export { DataLossError, RemovedMemberError } from "./data-loss.ts";
export { type OpenedMember, openMember } from "./open-member.ts";
export { runAndRejoin } from "./rejoin.ts";
export { checkRootPassword, hashRootPassword } from "./root-password.ts";
export type { StartEvents } from "./start-host.ts";
export { SUPERSEDED_STEP } from "./superseded.ts";
