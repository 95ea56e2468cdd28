// The moments at which a replica's role, term or leader changed: what most questions are about.

import { countWhile } from "../../../base/index.ts";
import type { TraceNodeId, TraceRole, VisibleReplica } from "../../trace/index.ts";

/** What a replica is, as far as the trace has told. "dead" and "paused" are roles here. */
export interface RoleState {
  readonly role: TraceRole | undefined;
  readonly term: number | undefined;
  /** Whom it follows. */
  readonly leader: TraceNodeId | undefined;
}

export interface RoleTransition {
  readonly event: number;
  readonly at: number;
  readonly replica: TraceNodeId;
  readonly before: RoleState;
  readonly after: RoleState;
}

export function roleStateOf(replica: VisibleReplica | undefined): RoleState {
  return { role: replica?.role, term: replica?.term, leader: replica?.leader };
}

export function changesRole({ before, after }: RoleTransition): boolean {
  return before.role !== after.role;
}

export function becomesLeader({ before, after }: RoleTransition): boolean {
  return after.role === "leader" && before.role !== "leader";
}

export class RoleTransitions {
  readonly #byReplica = new Map<TraceNodeId, RoleTransition[]>();
  readonly #all: RoleTransition[] = [];

  /** In order of time. */
  get all(): readonly RoleTransition[] {
    return this.#all;
  }

  /** Those of one replica, in order of time. */
  of(replica: TraceNodeId): readonly RoleTransition[] {
    return this.#byReplica.get(replica) ?? [];
  }

  /** The last turn of a replica at or before an event, of those that pass. */
  last(
    replica: TraceNodeId,
    event: number,
    passes: (transition: RoleTransition) => boolean = () => true,
  ): RoleTransition | undefined {
    const transitions = this.of(replica);
    for (let place = placeOf(transitions, event); place >= 0; place--) {
      const transition = transitions[place];
      if (transition !== undefined && passes(transition)) return transition;
    }
    return undefined;
  }

  /** The turn that an event is. */
  at(event: number): RoleTransition | undefined {
    const transition = this.#all[placeOf(this.#all, event)];
    return transition?.event === event ? transition : undefined;
  }

  /** What a replica was right before an event. */
  roleStateBefore(replica: TraceNodeId, event: number): RoleState {
    return this.last(replica, event - 1)?.after ?? { role: undefined, term: undefined, leader: undefined };
  }

  roleStateAfter(replica: TraceNodeId, event: number): RoleState {
    return this.roleStateBefore(replica, event + 1);
  }

  /** Takes what a replica was and is; keeps it if that differs. */
  observe(transition: RoleTransition): void {
    const { before, after, replica } = transition;
    if (before.role === after.role && before.term === after.term && before.leader === after.leader) return;
    this.#all.push(transition);
    const known = this.#byReplica.get(replica);
    if (known === undefined) this.#byReplica.set(replica, [transition]);
    else known.push(transition);
  }
}

/** The place of the last turn at or before an event; -1 without one. */
function placeOf(transitions: readonly RoleTransition[], event: number): number {
  return countWhile(transitions, (transition) => transition.event <= event) - 1;
}
