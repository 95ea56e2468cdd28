// The cluster's members over time. A simulated run also has spare machines, which vote only after a leader has added
// them.
import type { RunState, StateEvent, TraceMembership, TraceNodeId } from "../../trace/index.ts";

/** A period with one membership, in ms; the last one ends at Infinity. */
export interface MembershipSpan {
  readonly from: number;
  readonly to: number;
  readonly membership: TraceMembership;
}

/**
 * Tracks the cluster's membership. Replicas disagree during a change, so this uses the newest leader's view. Before the
 * first election, it uses the first reported membership.
 */
export class Memberships {
  readonly #spans: MembershipSpan[] = [];
  readonly #reported = new Map<TraceNodeId, TraceMembership>();
  #term = 0;

  /** In order of time; empty when the trace reports no membership. */
  get spans(): readonly MembershipSpan[] {
    return this.#spans;
  }

  at(ms: number): TraceMembership | undefined {
    return this.#spans.findLast(({ from }) => from <= ms)?.membership;
  }

  /** Whether a replica is a voter or a learner at a time. Without a reported membership, every replica is. */
  has(replica: TraceNodeId, ms: number): boolean {
    const membership = this.at(ms);
    if (membership === undefined) return true;
    const { voters, outgoing = [], learners = [] } = membership;
    return [voters, outgoing, learners].some((ids) => ids.includes(replica));
  }

  /** Records a state event, which must already have been applied to `state`. */
  observe(state: RunState, { at, replica, role, membership: changed }: StateEvent): void {
    if (changed === undefined && role !== "leader") return;
    const membership = changed ?? this.#reported.get(replica);
    if (membership === undefined || membership.voters.length === 0) return;
    this.#reported.set(replica, membership);
    const last = this.#spans.at(-1);
    const term = state.termOf(replica) ?? 0;
    if (state.roleOf(replica) === "leader" && term >= this.#term) this.#term = term;
    else if (last !== undefined) return;
    if (JSON.stringify(last?.membership) === JSON.stringify(membership)) return;
    if (last !== undefined) this.#spans[this.#spans.length - 1] = { ...last, to: at };
    this.#spans.push({ from: last === undefined ? 0 : at, to: Number.POSITIVE_INFINITY, membership });
  }
}
