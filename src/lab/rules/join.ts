// The rules of the system `join`. Each cluster that forms is also checked against Raft's invariants.
//
// The keys are rule names, which are stored in reports and cannot change. `meaning` defines each rule.
import type { RuleFamily } from "./rule.ts";

export const JOIN_RULES = {
  "there is one cluster": {
    meaning: "No new cluster is bootstrapped while a disk still holds the data of an existing cluster.",
  },
  "all first members agree on their ids": {
    meaning: "A cluster is bootstrapped only after all initial members have seen the same set of member IDs.",
  },
  "clusters never mix": {
    meaning: "A member never uses an ID that was assigned by a different cluster.",
  },
  "an id belongs to one disk": {
    meaning: "Two different data directories never vote or acknowledge entries under the same member ID.",
  },
  "no acknowledged write is lost": {
    meaning: "At the end of the run, every member that has the complete log has every acknowledged write.",
  },
  "a join removes only a former self": {
    meaning:
      "A join removes a member whose disk still exists only if a newer process with the same configuration asked to replace that member.",
  },
  "a join removes no connected member": {
    meaning: "A request to join never removes a member that is connected to the leader.",
  },
  "a newcomer votes only after its start": {
    meaning: "A member that joins automatically becomes a voter only after it has started.",
  },
  "every host becomes a voter": {
    meaning: "After the faults, every host becomes a voter within a time limit.",
  },
  "without a quorum nothing changes": {
    meaning: "A cluster that has lost its quorum admits no member and commits no entry.",
  },
  "no crash prevents the next start": {
    meaning:
      "A server can restart after a crash at any point, unless it has lost data or was removed from the cluster.",
  },
  "a member starts only on its own whole data": {
    meaning: "A starting member has its identity on disk, isn't marked as removed, and hasn't lost its log.",
  },
  "a newcomer catches up before it serves": {
    meaning: "A member serves clients only once it has the entries that were committed before its first start.",
  },
  "a member with data never calls itself blank": {
    meaning: "A member that has acknowledged entries never tells a peer that it has no Raft state.",
  },
  "a directory keeps its id": {
    meaning:
      "A newly generated member ID stays on disk until the member has written its identity file, because peers may have bootstrapped a cluster with that ID.",
  },
  "joining needs the secret": {
    meaning:
      "A member accepts a join request or a peer connection only after the peer proves that it knows the cluster secret.",
  },
  "a leader with a bad disk resigns": {
    meaning:
      "A leader whose disk hangs or is slow steps down within three election timeouts and remains a follower. Lease renewal and expiry keep working.",
  },
  "slow disks cause no election": {
    meaning: "While all disks are equally slow, no leader change or leadership transfer occurs.",
  },
  "a newcomer proves its address": {
    meaning:
      "A process at a different address cannot join under a member's peer URL by copying that member's configuration.",
  },
  "a moved directory leaves its epoch": {
    meaning:
      "A data directory that appears at a new address can be used only in a new epoch, because it may be a clone.",
  },
  "only its own cluster removes a member": {
    meaning:
      "A data directory is marked as removed only after its own cluster has committed the removal in the same epoch.",
  },
  "data is discarded only for a cause": {
    meaning:
      "A server marks its data for replacement, or asks to be replaced, only after corruption, a rollback, a move, a CORRUPT alarm or its removal. It quarantines or deletes its data only after the cluster has removed the member.",
  },
  "of two clusters, one is ready": {
    meaning:
      "A member that was restored or started with `--force-new-cluster` reports that it is not ready while the original cluster has a leader and still lists that member.",
  },
  "a split member acknowledges nothing": {
    meaning:
      "A member that became the only voter of a second cluster, through a lost or rolled-back disk, a restore or `--force-new-cluster`, acknowledges no write once the leader or a connected majority of the original cluster can reach it.",
  },
  "only a split member yields": {
    meaning:
      "A member of the original cluster, or of an unrelated cluster, never stops serving because another cluster contacts it.",
  },
  "two clusters never both stay stopped": {
    meaning:
      "A restored or forced member resumes serving, and the old members stop waiting for their successor, if the other side has no majority that can elect a leader.",
  },
  "a detected rollback elects no shorter log": {
    meaning:
      "Once a leader has detected that a member's disk was rolled back, that member neither campaigns nor votes for a log that lacks the leader's committed entries, even after a restart.",
  },
  "another history never overwrites a survivor": {
    meaning:
      "If a majority loses its disks and bootstraps a second cluster with the same IDs, the remaining members keep their data, and neither side affects the other. With the original disks, the first cluster continues with every acknowledged write.",
  },
  "a lost cluster can be recovered": {
    meaning:
      "After `--force-new-cluster` or a restore, the cluster accepts writes and grows to its former size, even if members crash during the recovery.",
  },
  "a recovery keeps the surviving data": {
    meaning:
      "A recovered cluster has every acknowledged write that had reached the survivor or the backup, and no write that was sent to the lost cluster later.",
  },
  "a recovery repeats no revision": {
    meaning:
      "A recovered cluster serves only revisions above all earlier ones, and reports a read or a watch at an earlier revision as compacted.",
  },
  "history never fills the quota": {
    meaning:
      "With `--auto-compaction-under-pressure`, no member raises NOSPACE while the current keys fit in the quota, unless a CORRUPT alarm has prevented compaction.",
  },
  "a member can be replaced by hand": {
    meaning: "Without `auto`, a member that has lost its disk refuses to start, and can be removed and added again.",
  },
  "a forked member serves nothing": {
    meaning:
      "After volumes are restored from snapshots of different ages, no linearizable read misses a write that was acknowledged after the restore. A member whose log has diverged stops and keeps its data, and is not replaced until an operator removes the member. The other members keep accepting writes.",
  },
  "only a fork stops a member for good": {
    meaning: "A member marks its log as diverged only if the cluster has lost a committed entry.",
  },
  "an older volume wins no election at a common start": {
    meaning: "Members that start together preserve every write that exists on any of their volumes.",
  },
  "a late disk costs no data": {
    meaning:
      "If a data volume is mounted after the server has started, the identity file on that volume is preserved. A member whose log disk is missing is not replaced for 30 seconds, and recovers when the original log reappears.",
  },
  "repairs have limits": {
    meaning:
      "A member is not replaced automatically if its repair budget is exhausted, its disk lacks free space, or a faulty release caused the failure. A member with a CORRUPT alarm leaves the cluster even if it cannot be replaced. The number of quarantined directories stays within the configured limit.",
  },
  "a removed member waits while the cluster has its size": {
    meaning:
      "While the cluster has its intended size, a removed member does not rejoin, even if a voter restarts. The removed member rejoins when a voter fails permanently.",
  },
} satisfies RuleFamily;

export type JoinRule = keyof typeof JOIN_RULES;
