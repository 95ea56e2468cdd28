// Automatic compaction of revisions that are older than a period, or beyond a number of revisions. Only the leader
// proposes it.
//
// Revisions have no time. So each member samples its revision, and keeps the samples for its next start: otherwise a
// member that is restarted more often than once per period would never compact.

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
/** Short, so that a member that runs only briefly compacts, too. */
const PERIOD_CHECK_MS_MAX = 1000;

/** Returns the revision to compact, or 0. Called at every check, with the store's revision. */
type Policy = (revision: number) => number;

/** The store had `revision` at the time `atMs`. */
interface Sample {
  readonly atMs: number;
  readonly revision: number;
}

/** Keeps the last `revisions`. */
export function byRevisions(revisions: number): Policy {
  return (revision) => Math.max(0, revision - revisions);
}

interface PeriodOptions {
  readonly periodMs: number;
  readonly clock: Pick<Clock, "now" | "wallMs">;
  /** Its times are those of the wall clock, which therefore measures only how long the member was down. */
  readonly note: Pick<Note<readonly Sample[]>, "read" | "write">;
}

/**
 * Keeps what was written during the last `periodMs`. It names a revision at most once per sample. After a start it
 * names none before the first write, or the first interval: a program that only opens its store drops nothing.
 */
export function byPeriod({ periodMs, clock, note }: PeriodOptions): Policy {
  const intervalMs = sampleIntervalMs(periodMs);
  const shifted = (all: readonly Sample[], byMs: number): Sample[] =>
    all.map(({ atMs, revision }) => ({ atMs: atMs + byMs, revision }));
  const startMs = clock.now();
  let samples = shifted(note.read() ?? [], startMs - clock.wallMs()).map((sample) => ({
    ...sample,
    atMs: Math.min(sample.atMs, startMs), // the wall clock may have been set back
  }));
  let namedMs = startMs;
  /** The revision at the first check, until a revision was named. */
  let opened: number | undefined;
  return (revision) => {
    const now = clock.now();
    const isOverdue = ({ atMs }: Sample): boolean => now - atMs >= periodMs;
    samples = samples.slice(Math.max(0, samples.findLastIndex(isOverdue)));
    const last = samples.at(-1);
    if (last === undefined || (revision > last.revision && now - last.atMs >= intervalMs)) {
      samples.push({ atMs: now, revision });
      note.write(shifted(samples, clock.wallMs() - now));
    }
    opened ??= revision;
    if (now - namedMs < intervalMs && revision <= opened) return 0;
    const [oldest] = samples;
    if (oldest === undefined || !isOverdue(oldest) || oldest.revision > revision) return 0;
    namedMs = now;
    opened = Number.POSITIVE_INFINITY;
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

/** Compacts until the timer is cancelled. Undefined: the mode is "off". */
export function startAutoCompaction(
  member: Pick<ReplicatedMember, "watchable" | "leader" | "memberId" | "execute" | "onWrite">,
  { setting, notes, clock, log }: CompactionOptions,
): Timer | undefined {
  if (setting.mode === "off") return undefined;
  const [everyMs, policy] =
    setting.mode === "revision"
      ? [REVISION_CHECK_MS, byRevisions(setting.revisions)]
      : [
          Math.min(sampleIntervalMs(setting.periodMs) / 2, PERIOD_CHECK_MS_MAX),
          byPeriod({ periodMs: setting.periodMs, clock, note: new Note("revision-times", notes, log) }),
        ];
  const openedRevision = member.watchable.store.revision;
  policy(openedRevision); // takes the first sample
  const check = (): void => {
    const { store } = member.watchable;
    const revision = policy(store.revision);
    if (revision <= Math.max(0, store.compactRevision) || member.leader !== member.memberId) return;
    const warn = (error: unknown): void =>
      log.warn({ revision, error: String(error) }, "cannot compact the revision history");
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
      timer.cancel();
      stopListening();
    },
  };
}
