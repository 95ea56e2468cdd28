// Decides whether a voter that lacks committed entries counts towards a live cluster.
//
// Such a voter was rolled back, or was still catching up when it lost its leader. It votes only for a log that has the
// entries (raft/known-commit.ts). So it can help to elect a leader if a running peer has them, and not otherwise.

interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** What a running member says about its log. Release 0.8.0 says nothing. */
export interface LogReport {
  readonly logEnd?: LogPosition | undefined;
  /** A committed entry that the log lacks, and that no leader is sending. */
  readonly missingCommit?: LogPosition | undefined;
}

/** Whether a voter can help one of the `running` members to commit. With a leader, it would be catching up by now. */
export function canSupport(
  { missingCommit: missing, hasLeader }: LogReport & { readonly hasLeader: boolean },
  running: readonly LogReport[],
): boolean {
  if (missing === undefined) return true;
  return !hasLeader && running.some(({ logEnd: end }) => end && end.index >= missing.index && end.term >= missing.term);
}
