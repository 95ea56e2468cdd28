// The note that lets the leases of a lone member run on from one start to the next.
//
// Problem: a new leader gives each lease its whole TTL, because renewals aren't in the log. A script starts its member
// for a second every minute, and one run is killed while it holds a lock. No later run lasts a TTL, so that lock stays.
//
// Idea: a member without peers has seen every grant and renewal itself. Before it handles one, it notes that none comes
// after a time shortly ahead. So the next start knows when each holder gives its lease up at the latest:
//
//   at  0 s   run 1 notes "nothing after 1 s", grants a lease of 8 s, and is killed
//   at  4 s   run 2 finds that the lease ends at 9 s. It notes that, and "nothing else after 5 s"
//   at 10 s   run 3 revokes the lease before it serves
//
// The times are those of the machine's boot, so the note needs no sync: a power loss may leave an outdated one, but that
// belongs to another boot. Only the note of a clean stop counts after a reboot, and then as if no time had passed.
import { assert, type Clock, messageOf } from "../../../base/index.ts";
import type { LeaseId } from "../../mvcc/index.ts";
import type { KnownExpiry, MemberCommand, ReplicaView } from "../../replica/index.ts";
import { noteText, parseNote } from "../note.ts";
import type { BootFile, EventLog } from "../ports.ts";

/** A busy member writes the note this often, and after a kill its leases end up to this much late. */
const AHEAD_MS = 1000;
/** The leases that end first are listed. The others are listed by later runs, when these have ended. */
const LISTED_MAX = 1000;

/** Its times are by the clock of `boot`. */
interface Noted {
  readonly boot: string | undefined;
  /** Any later run that has served had a higher term, whether or not it kept this note. */
  readonly term: number;
  /** No lease was granted or renewed after this time. */
  readonly untilMs: number;
  /** The member had stopped serving at `untilMs`. */
  readonly isFinal: boolean;
  /** When these leases end, by their id in decimal digits. */
  readonly ends: readonly (readonly [string, number])[];
}

type LeadingReplica = Pick<ReplicaView, "term" | "leaseExpiries" | "watchable">;

interface Parts {
  readonly file: BootFile;
  readonly clock: Pick<Clock, "now">;
  readonly log: Pick<EventLog, "warn">;
}

export class LeaseNote {
  /** For the replica. Undefined: no note of the last run counts. */
  readonly knownExpiry: KnownExpiry | undefined;
  private readonly parts: Parts;
  /** The term in which the note is written. Undefined until the replica has taken over the leases. */
  private term: number | undefined;
  /** The earliest first. They were neither renewed nor granted again since they were listed. */
  private ends = new Map<LeaseId, number>();
  /** The leases that calls have named before the first listing. Those calls still wait for the leader. */
  private readonly touched = new Set<LeaseId>();
  private untilMs = Number.NEGATIVE_INFINITY;

  /** `lastTerm` is the term in the log that this start has found. */
  constructor(parts: Parts, lastTerm: number) {
    this.parts = parts;
    const noted = this.read();
    this.knownExpiry = noted?.term === lastTerm ? this.expiryBy(noted) : undefined;
  }

  /** Call it after each turn, before its results are delivered. */
  keep(replica: LeadingReplica): void {
    if (this.term === undefined && replica.leaseExpiries !== undefined) this.list(replica, { isFinal: false });
  }

  /** Call it before a command is proposed. Any write may grant a lease, or make that of a key an ordinary one. */
  proposing(command: MemberCommand): void {
    this.touch(command.type === "lease-revoke" || command.type === "lease-grant" ? command.id : undefined);
  }

  /** Call it before a lease is renewed. */
  touch(id: LeaseId | undefined): void {
    if (this.term === undefined) {
      if (id !== undefined) this.touched.add(id);
      return;
    }
    const nowMs = this.parts.file.bootMs();
    const listed = this.ends.size;
    if (id !== undefined) this.ends.delete(id);
    // The id of a lease that has ended may be granted again.
    for (const [ended, endMs] of this.ends) {
      if (endMs > nowMs) break;
      this.ends.delete(ended);
    }
    if (nowMs < this.untilMs && this.ends.size === listed) return;
    this.untilMs = Math.ceil(nowMs) + AHEAD_MS;
    this.write({ isFinal: false });
  }

  /** Call it when the member has answered its last call. */
  stopped(replica: LeadingReplica): void {
    if (replica.term === this.term && replica.leaseExpiries !== undefined) this.list(replica, { isFinal: true });
  }

  private list({ term, leaseExpiries, watchable }: LeadingReplica, { isFinal }: { readonly isFinal: boolean }): void {
    assert(leaseExpiries !== undefined, "only a leader knows when leases end");
    assert(this.term === undefined || this.term === term, "a run writes its note in one term");
    const { file, clock } = this.parts;
    const now = clock.now();
    const nowMs = Math.ceil(file.bootMs());
    const ends = Array.from(
      watchable.store.ordinaryLeases(),
      ({ id }) => [id, nowMs + Math.ceil((leaseExpiries.expiryOf(id) ?? now) - now)] as const,
    );
    const untouched = ends.filter(([id, endMs]) => isFinal || (endMs > nowMs && !this.touched.has(id)));
    this.ends = new Map(untouched.sort(([, one], [, other]) => one - other).slice(0, LISTED_MAX));
    this.touched.clear();
    this.term = term;
    this.untilMs = nowMs;
    this.write({ isFinal });
  }

  private write({ isFinal }: { readonly isFinal: boolean }): void {
    const { term = 0, untilMs } = this;
    const { file } = this.parts;
    const ends = Array.from(this.ends, ([id, endMs]) => [`${id}`, endMs] as const);
    file.write(noteText({ boot: file.boot, term, untilMs, isFinal, ends } satisfies Noted));
  }

  private read(): Noted | undefined {
    try {
      const text = this.parts.file.read();
      return text === undefined ? undefined : parseNote(text);
    } catch (error) {
      this.parts.log.warn({ error: messageOf(error) }, "cannot read the note about leases; each gets its whole TTL");
      return undefined;
    }
  }

  private expiryBy({ boot, untilMs, isFinal, ends }: Noted): KnownExpiry | undefined {
    const { file, clock } = this.parts;
    const isSameBoot = boot !== undefined && boot === file.boot;
    if (!isSameBoot && !isFinal) return undefined;
    const presentMs = isSameBoot ? file.bootMs() : untilMs;
    const offsetMs = clock.now() - presentMs;
    const listed = new Map(ends);
    return ({ id, ttlSeconds }) => offsetMs + (listed.get(`${id}`) ?? untilMs + 1000 * ttlSeconds);
  }
}
