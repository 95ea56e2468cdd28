// The moments at which a replica's role, term or leader changed: what most questions are about.

import { countWhile } from "../../../base/index.ts";
import type { TraceNodeId, TraceRole, VisibleReplica } from "../../trace/index.ts";

/** What a replica is, as far as the trace has told. "dead" and "paused" are roles here. */
export interface Standing {
  readonly role: TraceRole | undefined;
  readonly term: number | undefined;
  /** Whom it follows. */
  readonly leader: TraceNodeId | undefined;
}

export interface Turn {
  readonly event: number;
  readonly at: number;
  readonly replica: TraceNodeId;
  readonly before: Standing;
  readonly after: Standing;
}

export function standingOf(replica: VisibleReplica | undefined): Standing {
  return { role: replica?.role, term: replica?.term, leader: replica?.leader };
}

export class Turns {
  readonly #byReplica = new Map<TraceNodeId, Turn[]>();
  readonly #all: Turn[] = [];

  /** In order of time. */
  get all(): readonly Turn[] {
    return this.#all;
  }

  /** Those of one replica, in order of time. */
  of(replica: TraceNodeId): readonly Turn[] {
    return this.#byReplica.get(replica) ?? [];
  }

  /** The last turn of a replica at or before an event, of those that pass. */
  last(replica: TraceNodeId, event: number, passes: (turn: Turn) => boolean = () => true): Turn | undefined {
    const turns = this.of(replica);
    for (let place = placeOf(turns, event); place >= 0; place--) {
      const turn = turns[place];
      if (turn !== undefined && passes(turn)) return turn;
    }
    return undefined;
  }

  /** The turn that an event is. */
  at(event: number): Turn | undefined {
    const turn = this.#all[placeOf(this.#all, event)];
    return turn?.event === event ? turn : undefined;
  }

  /** What a replica was right before an event. */
  standingBefore(replica: TraceNodeId, event: number): Standing {
    return this.last(replica, event - 1)?.after ?? { role: undefined, term: undefined, leader: undefined };
  }

  standingAfter(replica: TraceNodeId, event: number): Standing {
    return this.standingBefore(replica, event + 1);
  }

  /** Takes what a replica was and is; keeps it if that differs. */
  look(turn: Turn): void {
    const { before, after, replica } = turn;
    if (before.role === after.role && before.term === after.term && before.leader === after.leader) return;
    this.#all.push(turn);
    const known = this.#byReplica.get(replica);
    if (known === undefined) this.#byReplica.set(replica, [turn]);
    else known.push(turn);
  }
}

/** The place of the last turn at or before an event; -1 without one. */
function placeOf(turns: readonly Turn[], event: number): number {
  return countWhile(turns, (turn) => turn.event <= event) - 1;
}
