// Automatic compaction of the revision history, which retains either a time period or a number of revisions. Only the
// leader proposes the compactions.
//
// Revisions have no timestamps, so each member periodically samples its current revision. The samples are saved in a
// file (see ../note.ts). Otherwise a member that restarts more often than once per period would never compact.

import type { Clock, Timer } from "../../../base/index.ts";
import type { AutoCompaction } from "../config.ts";
import { Note } from "../note.ts";
import type { EventLog, NoteFiles } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";

/** How often etcd checks the number of revisions. */
const REVISION_CHECK_MS = 300_000;
/** As in etcd, revisions are sampled ten times per period, and at least every six minutes. */
const SAMPLES_PER_PERIOD = 10;
const SAMPLE_MS_MAX = 360_000;
/** The longest interval between checks in periodic mode. It is short, so that short-lived members also compact. */
const PERIOD_CHECK_MS_MAX = 1000;

/** Takes the store's current revision, and returns the revision to compact, or 0 if no compaction is due. */
type Policy = (revision: number) => number;

/** The store had `revision` at the time `atMs`. */
interface Sample {
  readonly atMs: number;
  readonly revision: number;
}

/** Returns a policy that retains the given number of most recent revisions. */
export function byRevisions(revisions: number): Policy {
  return (revision) => Math.max(0, revision - revisions);
}

interface PeriodOptions {
  readonly periodMs: number;
  readonly clock: Pick<Clock, "now" | "wallMs">;
  /**
   * Stores the samples across restarts, with wall-clock times. In memory the samples use the monotonic clock, so the
   * wall clock measures only how long the member was down.
   */
  readonly note: Pick<Note<readonly Sample[]>, "read" | "write">;
}

/**
 * Returns a policy that retains everything written during the last `periodMs`.
 *
 * The policy requests at most one compaction per sampling interval. The first compaction waits for a write or for one
 * interval, whichever comes first, so that an application that only opens its store briefly loses no history.
 */
export function byPeriod({ periodMs, clock, note }: PeriodOptions): Policy {
  const intervalMs = sampleIntervalMs(periodMs);
  const shifted = (all: readonly Sample[], byMs: number): Sample[] =>
    all.map(({ atMs, revision }) => ({ atMs: atMs + byMs, revision }));
  const startMs = clock.now();
  const savedSamples = note.read() ?? []; // there are none at the first start, or if the file is unreadable
  const wallToMonotonicMs = startMs - clock.wallMs();
  let samples = shifted(savedSamples, wallToMonotonicMs).map((sample) => ({
    ...sample,
    atMs: Math.min(sample.atMs, startMs), // the wall clock may have been set back
  }));
  let lastCompactionMs = startMs;
  let hasCompacted = false;
  let initialRevision: number | undefined;
  return (revision) => {
    const now = clock.now();
    const isOverdue = ({ atMs }: Sample): boolean => now - atMs >= periodMs;
    // Of the samples that are older than the period, only the newest is still needed.
    const lastOverdueIndex = samples.findLastIndex(isOverdue);
    if (lastOverdueIndex > 0) samples = samples.slice(lastOverdueIndex);
    const last = samples.at(-1);
    const isSampleDue = last === undefined || (revision > last.revision && now - last.atMs >= intervalMs);
    if (isSampleDue) {
      samples.push({ atMs: now, revision });
      const monotonicToWallMs = clock.wallMs() - now;
      note.write(shifted(samples, monotonicToWallMs));
    }
    initialRevision ??= revision;
    const mayCompactEarly = !hasCompacted && revision > initialRevision;
    if (now - lastCompactionMs < intervalMs && !mayCompactEarly) return 0;
    const [oldest] = samples;
    if (oldest === undefined || !isOverdue(oldest)) return 0;
    if (oldest.revision > revision) return 0; // after a restart, the store may still be behind a saved sample
    lastCompactionMs = now;
    hasCompacted = true;
    return oldest.revision;
  };
}

function sampleIntervalMs(periodMs: number): number {
  return Math.min(periodMs / SAMPLES_PER_PERIOD, SAMPLE_MS_MAX);
}

interface CompactionOptions {
  readonly setting: AutoCompaction;
  readonly notes: NoteFiles;
  readonly clock: Clock;
  readonly log: Pick<EventLog, "info" | "warn">;
}

/** Runs automatic compaction until the returned timer is cancelled. Returns undefined if the mode is "off". */
export function startAutoCompaction(
  member: Pick<ReplicatedMember, "watchable" | "leader" | "memberId" | "execute" | "onWrite">,
  { setting, notes, clock, log }: CompactionOptions,
): Timer | undefined {
  if (setting.mode === "off") return undefined;
  let everyMs: number;
  let policy: Policy;
  if (setting.mode === "revision") {
    everyMs = REVISION_CHECK_MS;
    policy = byRevisions(setting.revisions);
  } else {
    everyMs = Math.min(sampleIntervalMs(setting.periodMs) / 2, PERIOD_CHECK_MS_MAX);
    policy = byPeriod({ periodMs: setting.periodMs, clock, note: new Note("revision-times", notes, log) });
  }
  const openedRevision = member.watchable.store.revision;
  policy(openedRevision); // takes the first sample
  let isCancelled = false;
  const check = (): void => {
    const { store } = member.watchable;
    const revision = policy(store.revision);
    const isDue = revision > 0 && revision > store.compactRevision;
    if (!isDue || member.leader !== member.memberId) return;
    const warn = (error: unknown): void => {
      if (!isCancelled) log.warn({ revision, error: String(error) }, "cannot compact the revision history");
    };
    member.execute({ type: "compact", revision, by: "cluster" }).then((result) => {
      if ("refused" in result) warn(result.refused);
      else log.info({ revision }, "compacted the revision history");
    }, warn);
  };
  const timer = clock.every(everyMs, check);
  // A short-lived process may exit before the timer first fires, so its first write also triggers a check.
  const stopListening = member.onWrite(() => {
    if (member.watchable.store.revision === openedRevision) return;
    stopListening();
    check();
  });
  return {
    cancel() {
      isCancelled = true;
      timer.cancel();
      stopListening();
    },
  };
}
