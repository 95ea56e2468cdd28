// Copies the store into a compact file, while leaving enough disk space for the write-ahead log. Manual, automatic and
// startup defragmentation all use this step.
import { isSystemError } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { EngineMaintenance } from "../ports.ts";

type LogState = Pick<Replica, "logNeeds" | "appendedBytes" | "unstoredBytes" | "lastIndex" | "appliedIndex">;

/** A defragmentation was rejected or abandoned for lack of disk space. The store is unchanged. */
export class NoSpaceToDefragmentError extends RpcError {}

/**
 * Defragments the engines. Rejects with NoSpaceToDefragmentError if the copy does not fit, or with StorageError.
 *
 * A failed write to the log stops the member, so the copy leaves space for the next segment while the log is growing.
 * An idle log needs no space, which lets a member that has stopped accepting writes recover on a nearly full disk.
 */
export async function defragmentEngines(engines: EngineMaintenance, replica: LogState): Promise<void> {
  const appendedBefore = replica.appendedBytes;
  const reserveBytes = (): number => {
    const { nextSegmentBytes, isPreparingSpare } = replica.logNeeds;
    const hasWrites = replica.appendedBytes > appendedBefore || replica.lastIndex > replica.appliedIndex;
    // The spare is the next segment, which the log preallocates. `unstoredBytes` is the size of the writes in flight.
    return hasWrites || isPreparingSpare ? nextSegmentBytes + replica.unstoredBytes : 0;
  };
  try {
    await engines.defragment(reserveBytes);
  } catch (error) {
    if (error instanceof Error && isSystemError(error.cause) && error.cause.code === "ENOSPC")
      throw new NoSpaceToDefragmentError("resource-exhausted", error.message);
    throw error;
  }
}
