// Log changes for --force-new-cluster, which restarts a lost cluster from one member.
//
// The member's log may hold acknowledged writes that it doesn't know to be committed. So the whole log counts as
// committed, which may include writes that were never acknowledged. (etcd drops both kinds.)
import type { Entry, HardState, NodeId } from "../../../raft/index.ts";
import type { Batch, Recovered } from "../../wal/index.ts";
import type { ReplicaStorage } from "../options.ts";
import { latestMembership } from "./recorded-membership.ts";
import { lastRecoveredIndex } from "./recover-store.ts";

/** The same log, with every entry committed. */
export function withAllCommitted(recovered: Recovered): Recovered {
  const { hardState } = recovered;
  return hardState === undefined
    ? recovered
    : { ...recovered, hardState: { ...hardState, commitIndex: lastRecoveredIndex(recovered) } };
}

/** A batch that makes `node` the only member, and the recovered log as it is after appending that batch. */
export function asSoleMember(
  recovered: Recovered,
  node: NodeId,
): { readonly batch: Batch; readonly recovered: Recovered } {
  const index = lastRecoveredIndex(recovered) + 1;
  // As if this member had won an election: no other leader has written an entry of this term here.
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
  return voters.join() === node && votersOutgoing.length === 0;
}
