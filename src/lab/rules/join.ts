// The rules of the system `join`. Each cluster that forms is also held to the rules of Raft.
import type { RuleFamily } from "./rule.ts";

export const JOIN_RULES = {
  "there is one cluster": {
    meaning: "No cluster begins while a disk of another one exists.",
  },
  "all first members agree on their ids": {
    meaning: "A cluster begins only with ids that each of its first members has seen together.",
  },
  "clusters never mix": {
    meaning: "A member's id comes from its own cluster.",
  },
  "an id belongs to one disk": {
    meaning: "No second disk votes or acknowledges under a member's id.",
  },
  "no acknowledged write is lost": {
    meaning: "At the end, each member with the whole log holds every acknowledged write.",
  },
  "a join removes only a former self": {
    meaning: "An id whose disk exists is removed only at the request of a twin.",
  },
  "a join removes no connected member": {
    meaning: "A request to join never removes a member that is connected to the leader.",
  },
  "a newcomer votes only after its start": {
    meaning: "A member that joins by itself becomes a voter only once it has a disk.",
  },
  "every host becomes a voter": {
    meaning: "After the faults, every host becomes a voter within a time limit.",
  },
  "without a quorum nothing changes": {
    meaning: "A cluster that has lost its quorum admits no member and commits no entry.",
  },
  "no crash prevents the next start": {
    meaning: "A server refuses to start only after a loss of data or a removal, wherever a crash has interrupted it.",
  },
  "a member starts only on its own whole data": {
    meaning: "A starting member has its identity on disk, isn't marked as removed, and hasn't lost its log.",
  },
  "a newcomer catches up before it serves": {
    meaning: "A member serves clients only once it has the entries that were committed before its first start.",
  },
  "a member with data never calls itself blank": {
    meaning: "A member that has acknowledged entries never reports to a peer that it has promised nothing.",
  },
  "a directory keeps its id": {
    meaning: "A drawn id stays on disk until an identity replaces it, because peers may have begun a cluster with it.",
  },
  "joining needs the secret": {
    meaning: "A member handles a request to join, or connects to a peer, only after a proof of the cluster's secret.",
  },
  "a leader with a bad disk resigns": {
    meaning: "It stops leading within three election timeouts, stays a follower, and leases are renewed and expire.",
  },
  "slow disks cause no election": {
    meaning: "While all disks are equally slow, the leader neither changes nor begins a transfer.",
  },
  "a newcomer proves its address": {
    meaning: "A process that only has a member's settings is never admitted under that member's peer URL.",
  },
  "a moved directory leaves its epoch": {
    meaning: "A directory at a new address starts its member only in a new epoch, because it may be a copy.",
  },
  "only its own cluster removes a member": {
    meaning: "A directory is marked as removed only after its own epoch has committed that removal.",
  },
  "of two clusters, one is ready": {
    meaning:
      "A member of a forced or restored cluster turns unready while the first cluster has a leader and lists it.",
  },
  "history never fills the quota": {
    meaning:
      "With compaction under pressure, no member raises NOSPACE while the live keys fit, unless a CORRUPT alarm has prevented compactions.",
  },
  "a member can be replaced by hand": {
    meaning: "Without auto, a member that has lost its disk refuses to start, and can be removed and added again.",
  },
  "a forked member serves nothing": {
    meaning:
      "After volumes are restored from snapshots of different ages, no linearizable read misses a later write. A member with a newer log stops, and keeps its data until a person removes it; the others keep writing.",
  },
  "only a fork stops a member for good": {
    meaning: "No member records a fork while its cluster has lost no committed entry.",
  },
  "an older volume wins no election at a common start": {
    meaning: "With auto, members that start together keep every write that one of their volumes holds.",
  },
  "a late disk costs no data": {
    meaning:
      "A volume that is mounted under a waiting member keeps its identity. A member whose log disk is late is not replaced within 30 s, and recovers when a former log appears.",
  },
  "repairs have limits": {
    meaning:
      "A member is not replaced beyond its budget, without room, or for a fault of its release. If it is corrupt, it leaves all the same, and it keeps no more old copies than it may.",
  },
  "a removed member waits while the cluster has its size": {
    meaning: "It stays out while a voter restarts, and joins when one is gone.",
  },
} satisfies RuleFamily;

export type JoinRule = keyof typeof JOIN_RULES;
