// The bootstrap: it decides which member is starting, from the data directory, the flags and the other members.
export { AutoStart, type AutoStartEvents, type FormerData, type UndecidedCause } from "./auto-start.ts";
export { askMemberBy, awaitFirstStart } from "./await-first-start.ts";
export {
  askOthers,
  type Bootstrapped,
  bootstrap,
  type DataLayout,
  dataLayout,
  firstIdentity,
  isData,
  requireSelf,
  requireUnused,
} from "./bootstrap.ts";
export { awaitUnlocked, lockData, lockDataForReading } from "./data-lock.ts";
export { requireNeverStarted } from "./data-loss.ts";
export { drawId, readDrawnId } from "./drawn-id.ts";
export {
  isForcing,
  type MemberIdentity,
  markCaughtUp,
  markRemoved,
  noteStart,
  originOf,
  readIdentity,
  unstarted,
  updateIdentity,
  writeIdentity,
} from "./identity-file.ts";
export {
  ANNOUNCE_PATH,
  announce,
  announcerIn,
  JOIN_PATH,
  joinRequestIn,
  notifyUnfit,
  requestJoin,
  UNFIT_PATH,
  type UnfitNotice,
  unfitNoticeIn,
} from "./join-requests.ts";
export { awaitOwnAddress } from "./own-address.ts";
export { areSameAddresses, type Resolve } from "./peer-address.ts";
export { ask, coveredParts, credentials, credentialsIn, type PeerAccess } from "./peer-request.ts";
export { callBack, PROCESS_PATH, type RemoteProcess } from "./process-request.ts";
export { beginReading, interruptedReadings } from "./reading-mark.ts";
export { type AskPeers, askBy, MEMBERS_PATH, type RemoteMember, reportIn, withDecimalIds } from "./remote-cluster.ts";
export type { StartConfig } from "./start-config.ts";
export { type WaitOptions, WaitReporter } from "./wait-reporter.ts";
