// Log changes for --force-new-cluster, which restarts a lost cluster from one member.
//
// The member's log may hold acknowledged writes that it doesn't know to be committed. So the whole log counts as
// committed, which may include writes that were never acknowledged. (etcd drops both kinds.)
import type { Entry, HardState, NodeId } from "../../../raft/index.ts";
import type { Batch, Recovered } from "../../wal/index.ts";
import type { ReplicaStorage } from "../options.ts";
import { latestMembership } from "./recorded-membership.ts";
import { lastRecoveredIndex } from "./recover-store.ts";

/** Returns a copy of the recovered log in which every entry is committed. */
export function withAllCommitted(recovered: Recovered): Recovered {
  const { hardState } = recovered;
  // A log without a hard state has never been written to, so there is nothing to commit.
  return hardState === undefined
    ? recovered
    : { ...recovered, hardState: { ...hardState, commitIndex: lastRecoveredIndex(recovered) } };
}

/** Returns a WAL batch that makes `node` the only member, and the recovered log as it is after appending that batch. */
export function asSoleMember(
  recovered: Recovered,
  node: NodeId,
): { readonly batch: Batch; readonly recovered: Recovered } {
  const index = lastRecoveredIndex(recovered) + 1;
  // Use a new term, as if this member had won an election, so that no entry in this log has the same term.
  const term = (recovered.hardState?.currentTerm ?? 0) + 1;
  const membership = { voters: [node], votersOutgoing: [], learners: [], learnersNext: [] };
  const entry: Entry = { type: "membership", index, term, membership };
  const hardState: HardState = { currentTerm: term, votedFor: node, commitIndex: index };
  return {
    batch: { snapshot: undefined, entries: [entry], hardState },
    recovered: { ...recovered, hardState, entries: [...recovered.entries, entry] },
  };
}

/** Whether no other member of the cluster has a vote, according to the log. */
export function isOnlyVoter(node: NodeId, log: Pick<ReplicaStorage, "recovered" | "firstMembers">): boolean {
  const { voters, votersOutgoing } = latestMembership(log);
  return voters.length === 1 && voters[0] === node && votersOutgoing.length === 0;
}
