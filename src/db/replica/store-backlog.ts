// Limits how far the log may run ahead of the store on a disk with little free space.
//
// An entry cannot be deleted from the log until the store has it on disk, and it still needs space in the store. Without
// a limit, a follower that catches up could fill its disk with the log, and a member whose disk is full might have no
// space to replay its log.
import { COMMIT_BYTES, RESERVE_BYTES } from "../mvcc/index.ts";
import { type Engines, knownFreeBytes } from "./engines.ts";

/** The share of the free space above the reserve. The log and the store can each need twice the size of an entry. */
const FREE_SHARE = 1 / 4;

/** Whether a backlog of this size is too large. The disk is queried only for a backlog of more than one commit. */
export function exceedsBacklogLimit(bytes: number, engines: Pick<Engines, "freeBytes">): boolean {
  return bytes > COMMIT_BYTES && bytes > FREE_SHARE * (knownFreeBytes(engines) - RESERVE_BYTES);
}
