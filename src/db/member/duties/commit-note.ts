// Saves the position of a committed entry that this member's log lacks (raft/known-commit.ts) in a note, so that a
// member whose disk was rolled back does not help to elect a shorter log after a restart either.
//
// The note is never deleted, because it has no effect once the log has reached that position.
import type { Clock } from "../../../base/index.ts";
import type { Replica } from "../../replica/index.ts";
import { Note } from "../note.ts";
import type { EventLog, MemberStorage } from "../ports.ts";

/** The position advances with every write, for as long as the member is not replaced. */
const INTERVAL_MS = 1000;

type Commit = NonNullable<Replica["missingCommit"]>;

interface Saved extends Commit {
  /** The log that the position belongs to. Forcing a new cluster gives up the missing entries, and changes the epoch. */
  readonly owner: string;
}

interface CommitNoteParts {
  readonly replica: Pick<Replica, "missingCommit" | "noteCommit">;
  readonly storage: Pick<
    MemberStorage,
    "notes" | "clusterId" | "epoch" | "memberId" | "isFirstStart" | "needsCatchUp" | "recovered"
  >;
  readonly clock: Pick<Clock, "now">;
  readonly log: Pick<EventLog, "warn">;
}

/** Passes the saved position to the replica. Returns a function to call after each turn of ReplicaLoop. */
export function restoreMissingCommit({ replica, storage, clock, log }: CommitNoteParts): () => void {
  const note = new Note<Saved>("missing-commit", storage.notes, log);
  const owner = [storage.clusterId, storage.epoch, storage.memberId].join("/");
  const found = note.read();
  // A new cluster has the same IDs if it has the same flags, and its directory may have been emptied incompletely.
  if (found !== undefined && storage.isFirstStart) note.write({ owner, index: 0, term: 0 });
  else if (found?.owner === owner) replica.noteCommit({ index: found.index, term: found.term });
  let saved = replica.missingCommit;
  if (saved !== undefined)
    log.warn(`this member lacks committed entry ${saved.index}, and votes only for a member that has it`);
  // The log of a member that has just joined lacks entries too, but it cannot have been rolled back.
  if (storage.needsCatchUp && storage.recovered.created) return () => undefined;
  let savedAtMs = Number.NEGATIVE_INFINITY;
  return () => {
    const missing = replica.missingCommit;
    if (missing === undefined) saved = undefined;
    if (missing === undefined || missing === saved) return;
    if (missing.term === saved?.term && clock.now() - savedAtMs < INTERVAL_MS) return;
    [saved, savedAtMs] = [missing, clock.now()];
    note.write({ owner, ...missing });
  };
}
