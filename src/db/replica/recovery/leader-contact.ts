// Determines when a restarted node assumes that it last heard from a leader.
//
// For most of an election timeout after contact with a leader, a node neither grants votes nor campaigns. The leader
// relies on this when it renews leases without consulting a majority (leases/leader-leases.ts). A restarted node does
// not know when its last contact was, so it must wait the full period, unless no other member can be the leader.
import { type InitialState, members } from "../../../raft/index.ts";
import { type ReplicaOptions, raftConfigOf } from "../options.ts";

/**
 * Returns the assumed time of the last leader contact, which is normally `now`. If `options.isAlone` is set and the
 * snapshot and log name only this member, it returns a time one election timeout ago, so the node can campaign at once.
 */
export function leaderContactAt(options: ReplicaOptions, initial: InitialState, now: number): number {
  if (!options.isAlone) return now;
  const { id, electionTimeoutTicks, tickMs } = raftConfigOf(options);
  // The newest membership isn't enough: a leader that removes itself leads until that entry is committed.
  const known = [...members(initial.snapshot?.membership ?? initial.membership)];
  for (const entry of initial.entries ?? []) {
    if (entry.type === "membership") known.push(...members(entry.membership));
  }
  // A member that has just joined knows no membership yet, but is not alone.
  const namesOnlySelf = known.length > 0 && known.every((member) => member === id);
  return namesOnlySelf ? now - electionTimeoutTicks * tickMs : now;
}
