// The page's model of the cluster, on the page's own clock. Responses accumulate, so a killed member keeps its history.
import type {
  ActivitySample,
  ClusterStatus,
  ListedMember,
  MemberReport,
  RoleChange,
} from "../../src/server/ui/status.ts";

/** The period that the page shows. */
export const WINDOW_MS = 300_000;

/**
 * The history of one member process, from start to exit. Times are converted to the page's clock. `seconds` holds one
 * sample per second, and `standings` holds the role changes.
 */
export interface Run {
  readonly id: string;
  /**
   * The offset that converts the member's clock to the page's clock. The smallest observed offset is the most accurate,
   * because that response had the least delay.
   */
  offset: number;
  seconds: readonly ActivitySample[];
  standings: readonly RoleChange[];
  links: MemberReport["links"];
  /** The time of its last response. */
  heardAt: number;
}

/** How many more of these voters may fail without losing the quorum. Negative if there is no quorum. */
export function toleratedFailures(voters: readonly Pick<ListedMember, "isUp">[]): number {
  return voters.filter(({ isUp }) => isUp).length - (Math.floor(voters.length / 2) + 1);
}

export function isMajorityUp(members: readonly ListedMember[]): boolean {
  return toleratedFailures(members.filter(({ isLearner }) => !isLearner)) >= 0;
}

export class ClusterState {
  #answer: ClusterStatus | undefined;
  #answeredAt = 0;
  #isOutdated = false;
  #selfName = "";
  #removedId: string | undefined;
  readonly #runs = new Map<string, Run[]>();

  /** The latest status response, if any. */
  get answer(): ClusterStatus | undefined {
    return this.#answer;
  }

  get answeredAt(): number {
    return this.#answeredAt;
  }

  /** Whether the last request failed, so that the current state of the other members is unknown. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** The name of the member that serves the page, also after its removal. */
  get selfName(): string {
    return this.#selfName || this.nameOf(this.#answer?.self);
  }

  /** Whether the member that serves the page is known to have been removed from the cluster. */
  get isSelfRemoved(): boolean {
    return this.#answer !== undefined && !this.members.some(({ id }) => id === this.#answer?.self);
  }

  get members(): readonly ListedMember[] {
    const members = (this.#answer?.members ?? []).filter(({ id }) => id !== this.#removedId);
    return members.map((member) => ({
      ...member,
      isUp: member.isUp && !(this.#isOutdated && member.id === this.#answer?.self),
    }));
  }

  /** Looks up a member's name by its id. */
  nameOf(id: string | undefined): string {
    const name = this.#answer?.members.find((member) => member.id === id)?.name;
    return name || id || "none";
  }

  /** The seconds of history that the next request must cover to leave no gap. */
  secondsMissing(now: number): number {
    const lastSampleTimes = this.members
      .filter(({ isUp }) => isUp)
      .map(({ id }) => this.#runs.get(id)?.at(-1)?.seconds.at(-1)?.at);
    const oldest = Math.min(...lastSampleTimes.map((at) => at ?? now - WINDOW_MS));
    return lastSampleTimes.length === 0
      ? WINDOW_MS / 1000
      : Math.min(WINDOW_MS / 1000, Math.ceil((now - oldest) / 1000) + 2);
  }

  add(answer: ClusterStatus, now: number): void {
    this.#answer = answer;
    this.#answeredAt = now;
    this.#isOutdated = false;
    this.#selfName = answer.members.find(({ id }) => id === answer.self)?.name ?? this.#selfName;
    for (const { id, figures, ageMs = 0 } of answer.members)
      if (figures !== undefined) this.#addReport(id, figures, now - ageMs);
  }

  markOutdated(): void {
    this.#isOutdated = true;
  }

  /** A member stops when it is removed, so it may never report its own removal. */
  markRemoved(id: string): void {
    this.#removedId = id;
  }

  /** All runs of a member that the page knows, oldest first. */
  runsOf(id: string): readonly Run[] {
    return this.#runs.get(id) ?? [];
  }

  #addReport(id: string, report: MemberReport, heardAt: number): void {
    const runs = this.#runs.get(id) ?? [];
    this.#runs.set(id, runs);
    let run = runs.at(-1);
    if (run?.id !== report.run) {
      run = { id: report.run, offset: Number.POSITIVE_INFINITY, seconds: [], standings: [], links: [], heardAt };
      runs.push(run);
    }
    if (run.heardAt > heardAt) return;
    run.heardAt = heardAt;
    // A better offset shifts earlier data by a few ms, which is invisible.
    run.offset = Math.min(run.offset, heardAt - report.now);
    const { offset } = run;
    const toPageClock = <Timed extends { readonly at: number }>(one: Timed): Timed => ({ ...one, at: one.at + offset });
    const last = run.seconds.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    const fresh = report.seconds.map(toPageClock).filter(({ at }) => at > last + 100);
    const cutoff = heardAt - WINDOW_MS - 5000;
    run.seconds = [...run.seconds, ...fresh].filter(({ at }) => at >= cutoff);
    // A member has had no leader since that leader's last message, although it notices that only later.
    const standings = report.standings.flatMap(({ leaderHeardAt, ...change }, place) => {
      const before = report.standings[place - 1];
      return before && leaderHeardAt ? [{ ...before, at: leaderHeardAt, leader: undefined }, change] : change;
    });
    run.standings = standings.map(toPageClock);
    run.links = report.links.map(toPageClock);
    while ((runs[0]?.heardAt ?? cutoff) < cutoff) runs.shift();
  }
}
