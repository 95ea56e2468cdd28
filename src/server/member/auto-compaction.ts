// Compacts the history automatically: revisions older than a period, or beyond a number of revisions. Only the leader does it.
import type { Member } from "../../db/api/index.ts";
import type { AutoCompaction } from "../config/server-config.ts";

/** How often etcd checks the number of revisions. */
const REVISION_CHECK_MS = 300_000;
/** As in etcd, revisions are noted ten times per period, and at least every six minutes. */
const NOTES_PER_PERIOD = 10;
const NOTE_MS_MAX = 360_000;

/** Returns the revision to compact, or 0. Called at every check, with the store's revision. */
export type Policy = (revision: number) => number;

/** Keeps the last `revisions`. */
export function byRevisions(revisions: number): Policy {
  return (revision) => Math.max(0, revision - revisions);
}

/** Keeps what was written during the last `checks` checks. */
export function byPeriod(checks: number): Policy {
  const noted: number[] = [];
  return (revision) => {
    noted.push(revision);
    return noted.length > checks ? (noted.shift() ?? 0) : 0;
  };
}

/** Starts compacting, and returns a function that stops it. `report` receives failures. */
export function startAutoCompaction(
  setting: AutoCompaction,
  member: Pick<Member, "watchable" | "leader" | "memberId" | "execute">,
  report: (revision: number, error?: unknown) => void,
): () => void {
  if (setting.mode === "off") return () => undefined;
  const everyMs =
    setting.mode === "revision" ? REVISION_CHECK_MS : Math.min(setting.periodMs / NOTES_PER_PERIOD, NOTE_MS_MAX);
  const policy =
    setting.mode === "revision" ? byRevisions(setting.revisions) : byPeriod(Math.round(setting.periodMs / everyMs));
  const timer = setInterval(() => {
    const { store } = member.watchable;
    const revision = policy(store.revision);
    if (revision <= Math.max(0, store.compactRevision) || member.leader !== member.memberId) return;
    member.execute({ type: "compact", revision, by: "cluster" }).then(
      (result) => report(revision, "refused" in result ? result.refused : undefined),
      (error: unknown) => report(revision, error),
    );
  }, everyMs);
  return () => clearInterval(timer);
}
