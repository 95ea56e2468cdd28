// Describes what remains untested after all steps pass. The report prints these texts.

/** The scenarios that no step covers. */
export const UNTESTED_SCENARIOS =
  "No step restarts a replica, changes the cluster membership, or takes a snapshot. The test configs measure " +
  "message counts and latency.";

/** The part of Maelstrom's workload that no step uses. */
export const UNTESTED_REQUESTS = "No step sends a `cas` request.";

/** Known bugs that no step detects. */
export const UNDETECTED_BUGS: readonly string[] = [
  "Followers campaign while their leader is healthy, but the leader ignores them.",
  // `follower-timer` cannot tell this from a design that sends nothing while idle, and passes with a note.
  "A follower checks its election timer only when a message arrives, but a candidate's timer works.",
  "A candidate clears its votes only when it learns of a leader, so votes carry over from a failed election.",
  "A vote request resets the election timer, even if it is rejected.",
  "A leader commits an entry that a majority of the responsive replicas has, instead of a majority of all.",
  // A reply may cover only the entries that are known to match the leader's log.
  "A follower responds to an append with the last index of its own log, instead of the last index of the append.",
  // Only a conflicting entry may cause a truncation.
  "A follower deletes all entries after `prevLogIndex` on every append, unless that index is below its commit index.",
  // It must delete the conflicting entry and all later ones. With this bug, `late-reply` is not staged.
  "A follower keeps the entries that come after a conflict.",
  "A follower sets its commit index to `leaderCommit`, even if that index is beyond the last entry of the append.",
];
