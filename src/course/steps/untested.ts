// The limits of a full pass. The manual has the same sentences, and a test compares them.

/** What no step stages. */
export const NEVER_STAGED =
  "No step restarts a replica, changes the members, or takes a snapshot. The configs measure messages and latency.";

/** The part of Maelstrom's workload that no step uses. */
export const NEVER_SENT = "No step sends a `cas` request.";

/** Mistakes with which a replica can get through all steps without a failure. */
export const KNOWN_TO_PASS: readonly string[] = [
  "Followers campaign while their leader is healthy, but the leader ignores them.",
  "A follower checks its election timer only when a message arrives, but a candidate's timer works.",
  "A candidate keeps its set of voters from one election to the next, until it knows a leader.",
  "A follower confirms the length of its log instead of the matched index.",
  "A follower truncates its log at every append, except at one that begins below its commit index.",
  "A follower keeps the entries that come after a conflict.",
  "A follower adopts the leader's commit index without limiting it to the last entry of the append.",
];
