// Preserves lease expiry times across restarts of a single-member cluster, in a small local file called the lease note.
//
// Problem: renewals aren't in the log, so a new leader resets every lease to its full TTL. Suppose that a script runs
// an embedded member for one second every minute, and one run is killed while it holds a lock. No later run lasts as
// long as the TTL, so the lock would never expire.
//
// Solution: a member without peers handles every grant and renewal itself. Before it handles one, it makes sure that
// the note has a time limit, slightly in the future, after which no lease was granted or renewed. From that limit, the
// next run can compute the latest time at which each lease expires:
//
//   at  0 s   run 1 saves "no grant or renewal after 1 s", grants a lease with a TTL of 8 s, and is killed
//   at  4 s   run 2 computes that the lease expires at 9 s. It saves that, and "no other grant or renewal after 5 s"
//   at 10 s   run 3 revokes the lease before it serves clients
//
// Times are measured since the machine booted, and the note identifies that boot. So the note needs no fsync: a power
// loss may leave an outdated note, but a note from an earlier boot is ignored. The exception is a note written at a
// clean shutdown, which is used after a reboot as if no time had passed.
import { assert, type Clock, messageOf } from "../../../base/index.ts";
import type { LeaseId } from "../../mvcc/index.ts";
import type { KnownExpiry, MemberCommand, ReplicaView } from "../../replica/index.ts";
import { noteText, parseNote } from "../note.ts";
import type { BootFile, EventLog } from "../ports.ts";

/**
 * How far ahead the time limit is set. A busy member rewrites the note at this interval, and after a crash, leases
 * expire up to this much too late.
 */
const AHEAD_MS = 1000;
/** The note lists at most this many leases, those that expire first. Later runs list the others as these expire. */
const LISTED_MAX = 1000;

/** The content of the note. All times are in ms since the machine boot that `boot` identifies. */
interface NoteContent {
  readonly boot: string | undefined;
  /**
   * The Raft term of the run that wrote the note. Every run that serves clients has a new term, so a mismatch reveals
   * that a later run did not update the note.
   */
  readonly term: number;
  /** No lease was granted or renewed after this time. */
  readonly untilMs: number;
  /** Whether the note was written at a clean shutdown, which happened at `untilMs`. */
  readonly isFinal: boolean;
  /** The expiry times of the listed leases. Any other lease expires one TTL after `untilMs`. */
  readonly ends: readonly (readonly [decimalLeaseId: string, expiryMs: number])[];
}

type LeadingReplica = Pick<ReplicaView, "term" | "leaseExpiries" | "watchable">;

interface Parts {
  readonly file: BootFile;
  readonly clock: Pick<Clock, "now">;
  readonly log: Pick<EventLog, "warn">;
}

export class LeaseNote {
  /** Gives the replica the expiry time of each existing lease. Undefined if the previous run left no valid note. */
  readonly knownExpiry: KnownExpiry | undefined;
  private readonly parts: Parts;
  /** The term in which the note is written. Undefined until the replica is the leader and tracks lease expiry. */
  private term: number | undefined;
  /** The expiry times in the note, earliest first. A lease is removed when it is renewed, revoked or granted again. */
  private ends = new Map<LeaseId, number>();
  /**
   * The leases that requests have referred to before the note was first written. Those requests are still waiting for a
   * leader and may change the expiry times, so these leases must not be listed.
   */
  private readonly touched = new Set<LeaseId>();
  private untilMs = Number.NEGATIVE_INFINITY;

  /** `lastTerm` is the Raft term that was recovered from the log at startup. */
  constructor(parts: Parts, lastTerm: number) {
    this.parts = parts;
    const noted = this.read();
    this.knownExpiry = noted?.term === lastTerm ? this.expiryFrom(noted) : undefined;
  }

  /**
   * Writes this run's first note as soon as the replica is the leader. Call this after each turn of ReplicaLoop, before
   * responding to clients.
   */
  keep(replica: LeadingReplica): void {
    const hasWrittenNote = this.term !== undefined;
    if (!hasWrittenNote && replica.leaseExpiries !== undefined) this.saveExpiries(replica, { isFinal: false });
  }

  /**
   * Updates the note before a command is proposed. Every command extends the time limit, because any write may grant a
   * lease, or turn the implicit lease of a key with a TTL into an ordinary lease.
   */
  proposing(command: MemberCommand): void {
    this.touch(command.type === "lease-revoke" || command.type === "lease-grant" ? command.id : undefined);
  }

  /** Extends the time limit if necessary, and drops the saved expiry of lease `id`. Call this before a renewal. */
  touch(id: LeaseId | undefined): void {
    if (this.term === undefined) {
      if (id !== undefined) this.touched.add(id);
      return;
    }
    const bootNowMs = this.parts.file.bootMs();
    const listedBefore = this.ends.size;
    if (id !== undefined) this.ends.delete(id);
    // Drop expired leases too, because their ids may be granted again.
    for (const [listedId, endMs] of this.ends) {
      if (endMs > bootNowMs) break;
      this.ends.delete(listedId);
    }
    const isNoteCurrent = bootNowMs < this.untilMs && this.ends.size === listedBefore;
    if (isNoteCurrent) return;
    this.untilMs = Math.ceil(bootNowMs) + AHEAD_MS;
    this.write({ isFinal: false });
  }

  /** Writes the final note of a clean shutdown. Call this after the member has responded to its last request. */
  stopped(replica: LeadingReplica): void {
    if (replica.term === this.term && replica.leaseExpiries !== undefined)
      this.saveExpiries(replica, { isFinal: true });
  }

  /** Rewrites the note from the leader's current expiry times. */
  private saveExpiries(
    { term, leaseExpiries, watchable }: LeadingReplica,
    { isFinal }: { readonly isFinal: boolean },
  ): void {
    assert(leaseExpiries !== undefined, "only a leader knows when leases expire");
    assert(this.term === undefined || this.term === term, "a process saves lease expiries in only one term");
    const { file, clock } = this.parts;
    // The replica's deadlines use this process's clock, and the note's times count from the machine's boot.
    const processNowMs = clock.now();
    const bootNowMs = Math.ceil(file.bootMs());
    const ends: { id: LeaseId; endMs: number }[] = [];
    for (const { id } of watchable.store.ordinaryLeases()) {
      const expiresAt = leaseExpiries.expiryOf(id) ?? processNowMs; // a lease that is being revoked has no deadline
      const endMs = bootNowMs + Math.ceil(expiresAt - processNowMs);
      // While the member runs, an expired lease's id may be granted again, and a waiting request may renew a lease.
      const mayChange = endMs <= bootNowMs || this.touched.has(id);
      if (isFinal || !mayChange) ends.push({ id, endMs });
    }
    ends.sort((a, b) => a.endMs - b.endMs);
    this.ends = new Map(ends.slice(0, LISTED_MAX).map(({ id, endMs }) => [id, endMs]));
    this.touched.clear();
    this.term = term;
    this.untilMs = bootNowMs;
    this.write({ isFinal });
  }

  private write({ isFinal }: { readonly isFinal: boolean }): void {
    const { term = 0, untilMs } = this;
    const { file } = this.parts;
    const ends = Array.from(this.ends, ([id, endMs]) => [`${id}`, endMs] as const);
    file.write(noteText({ boot: file.boot, term, untilMs, isFinal, ends } satisfies NoteContent));
  }

  private read(): NoteContent | undefined {
    try {
      const text = this.parts.file.read();
      return text === undefined ? undefined : parseNote(text);
    } catch (error) {
      this.parts.log.warn(
        { error: messageOf(error) },
        "cannot read the saved lease expiries; each lease gets its full TTL",
      );
      return undefined;
    }
  }

  /** Converts a note to expiry times on this run's monotonic clock. Returns undefined if the note may be outdated. */
  private expiryFrom({ boot, untilMs, isFinal, ends }: NoteContent): KnownExpiry | undefined {
    const { file, clock } = this.parts;
    const isSameBoot = boot !== undefined && boot === file.boot;
    if (!isSameBoot && !isFinal) return undefined;
    // After a reboot the downtime is unknown, so time continues from the clean shutdown.
    const presentMs = isSameBoot ? file.bootMs() : untilMs;
    const offsetMs = clock.now() - presentMs;
    const listed = new Map(ends);
    return ({ id, ttlSeconds }) => {
      const unlistedEndMs = untilMs + 1000 * ttlSeconds;
      return offsetMs + (listed.get(`${id}`) ?? unlistedEndMs);
    };
  }
}
