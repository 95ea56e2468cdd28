// The invariants of the core's state machines (§5.4.3), and the state-hash oracle.
import type { LogIndex } from "../../../raft/index.ts";
import { type GroundTruth, violated } from "../invariants/ground-truth.ts";
import type { WatchedReplica } from "../invariants/watched-replica.ts";
import { RuleBroken } from "../violation.ts";
import type { CoreProcess } from "./core-process.ts";
import { KeyValueStore } from "./key-value-store.ts";

/** R7: entries are applied in order, without a gap, once per incarnation. */
export function checkApplyOrder({ id }: WatchedReplica, { appliedIndex }: CoreProcess, index: LogIndex): void {
  if (index !== appliedIndex + 1) {
    violated("R7 entries are applied in order", `${id} applied entry ${index} after entry ${appliedIndex}`);
  }
}

/** S2: all replicas have the same state at the same applied index. */
export function checkStatesEqual(
  { committed }: GroundTruth,
  { id }: WatchedReplica,
  index: LogIndex,
  stateHash: number,
): void {
  const entry = committed[index - 1];
  if (entry === undefined) return;
  if (entry.stateHash === undefined) entry.stateHash = stateHash;
  else if (entry.stateHash !== stateHash) {
    throw new RuleBroken(
      "state-hash",
      "S2 equal states",
      `${id} has a different state from another replica after entry ${index}`,
    );
  }
}

/** S7, S8: a snapshot restores the same state, and the incremental hash equals the recomputed one. */
export function checkSnapshotRoundTrip(id: string, { store }: CoreProcess): void {
  if (KeyValueStore.decode(store.encode()).hash !== store.hash) {
    throw new RuleBroken(
      "state-hash",
      "S7 a snapshot gives the state back",
      `${id}'s state differs after saving and restoring a snapshot`,
    );
  }
}
