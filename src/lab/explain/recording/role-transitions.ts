// Role transitions: the events that change a replica's role, term or leader.

import { countWhile } from "../../../base/index.ts";
import type { TraceNodeId, TraceRole, VisibleReplica } from "../../trace/index.ts";

/** A replica's role, term and leader, as far as the trace has reported them. "dead" and "paused" count as roles. */
export interface RoleState {
  readonly role: TraceRole | undefined;
  readonly term: number | undefined;
  /** The leader that it follows. */
  readonly leader: TraceNodeId | undefined;
}

export interface RoleTransition {
  readonly event: number;
  readonly at: number;
  readonly replica: TraceNodeId;
  readonly before: RoleState;
  readonly after: RoleState;
  /** Whether a leadership begins here. A leader that resumes after a pause only continues its leadership. */
  readonly isVictory: boolean;
}

export function roleStateOf(replica: VisibleReplica | undefined): RoleState {
  return { role: replica?.role, term: replica?.term, leader: replica?.leader };
}

export function changesRole({ before, after }: RoleTransition): boolean {
  return before.role !== after.role;
}

export function becomesLeader({ isVictory }: RoleTransition): boolean {
  return isVictory;
}

export class RoleTransitions {
  readonly #byReplica = new Map<TraceNodeId, RoleTransition[]>();
  readonly #all: RoleTransition[] = [];

  /** In order of time. */
  get all(): readonly RoleTransition[] {
    return this.#all;
  }

  /** The transitions of one replica, in order of time. */
  of(replica: TraceNodeId): readonly RoleTransition[] {
    return this.#byReplica.get(replica) ?? [];
  }

  /** A replica's last transition at or before an event that satisfies `passes`. */
  last(
    replica: TraceNodeId,
    event: number,
    passes: (transition: RoleTransition) => boolean = () => true,
  ): RoleTransition | undefined {
    const transitions = this.of(replica);
    for (let index = lastIndexUpTo(transitions, event); index >= 0; index--) {
      const transition = transitions[index];
      if (transition !== undefined && passes(transition)) return transition;
    }
    return undefined;
  }

  /** The transition at exactly this event, if any. */
  at(event: number): RoleTransition | undefined {
    const transition = this.#all[lastIndexUpTo(this.#all, event)];
    return transition?.event === event ? transition : undefined;
  }

  /** A replica's state right before an event. */
  roleStateBefore(replica: TraceNodeId, event: number): RoleState {
    return this.last(replica, event - 1)?.after ?? { role: undefined, term: undefined, leader: undefined };
  }

  roleStateAfter(replica: TraceNodeId, event: number): RoleState {
    return this.roleStateBefore(replica, event + 1);
  }

  /** Records a transition, unless nothing changed. */
  observe(change: Omit<RoleTransition, "isVictory">): void {
    const { event, before, after, replica } = change;
    if (before.role === after.role && before.term === after.term && before.leader === after.leader) return;
    const running = this.last(replica, event, (each) => each.after.role !== "paused")?.after;
    const isVictory = after.role === "leader" && (running?.role !== "leader" || running.term !== after.term);
    const transition = { ...change, isVictory };
    this.#all.push(transition);
    const known = this.#byReplica.get(replica);
    if (known === undefined) this.#byReplica.set(replica, [transition]);
    else known.push(transition);
  }
}

/** The index of the last transition at or before an event; -1 if there is none. */
function lastIndexUpTo(transitions: readonly RoleTransition[], event: number): number {
  return countWhile(transitions, (transition) => transition.event <= event) - 1;
}
