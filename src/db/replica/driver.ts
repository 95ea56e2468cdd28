// The driver: performs a replica's effects. The server and the simulator both use it, so the simulator tests the same
// order of effects that runs in production.
//
// A turn is one event loop iteration, and the unit of batching. All events of one turn share one log record, one
// message per peer and one read-index round, so the cost per request falls as the load rises.
import type { Work } from "../wal/index.ts";
import type { Effects } from "./effects.ts";
import type { PeerMessage } from "./peer-message.ts";
import type { Replica } from "./replica.ts";

/** The I/O that the host provides. */
export interface DriverPorts {
  /** Reads the monotonic clock, in ms. */
  readonly now: () => number;
  /** Delivers messages to peers: at most once, never throws. */
  readonly send: (messages: readonly PeerMessage[]) => void;
  /**
   * Tries to append synchronously. Returns false without writing if that might block for too long; the driver then
   * calls `append`.
   */
  readonly appendNow: (work: Work) => boolean;
  /** Starts an append. The host calls Replica.appendDone when it is durable. */
  readonly append: (work: Work) => void;
  /** Starts background work. The host calls Replica.backgroundDone when it is done. */
  readonly background: (work: Work) => void;
  /** Delivers outcomes, confirmed reads and change notifications to the callers that wait for them. */
  readonly deliver: (effects: Effects) => void;
  /** Schedules `maintain`, followed by `turn`, to run after all pending events. */
  readonly planMaintenance: () => void;
}

/** The host passes events directly to the replica, and calls `turn` after each batch of them. */
export class Driver {
  private readonly replica: Replica;
  private readonly ports: DriverPorts;
  private _isMaintenancePlanned = false;
  private ended = false;

  constructor(replica: Replica, ports: DriverPorts) {
    this.replica = replica;
    this.ports = ports;
    replica.onMaintenanceDue(() => this.planMaintenance());
  }

  get isMaintenancePlanned(): boolean {
    return this._isMaintenancePlanned;
  }

  /** Takes the effects of all events since the last turn, and performs them. */
  turn(): void {
    while (!this.ended) {
      const effects = this.replica.takeEffects(this.ports.now());
      const isAppended = this.perform(effects);
      // Only an append that completed synchronously produces further effects in this turn.
      if (!isAppended) return;
    }
  }

  /** Does one chunk of maintenance. */
  maintain(): void {
    this._isMaintenancePlanned = false;
    if (this.ended) return;
    const startedAt = this.ports.now();
    const hasMore = this.replica.maintain(startedAt);
    this.replica.maintained(this.ports.now() - startedAt);
    if (hasMore) this.planMaintenance();
  }

  /** Stops performing effects, even in the middle of a turn. */
  end(): void {
    this.ended = true;
  }

  /**
   * Performs one set of effects, and returns whether it completed an append synchronously. Any port may call `end`, so
   * `ended` is checked again before each step.
   */
  private perform(effects: Effects): boolean {
    const { messages, append, background, maintenanceDue } = effects;
    const { send, appendNow, now } = this.ports;
    if (messages.length > 0) send(messages);
    let isAppended = false;
    if (append !== undefined) {
      if (!completesRequests(effects) && !this.ended) isAppended = appendNow(append);
      if (!isAppended && !this.ended) this.ports.append(append);
    }
    if (background !== undefined && !this.ended) this.ports.background(background);
    if (maintenanceDue) this.planMaintenance();
    if (this.ended) return false;
    this.ports.deliver(effects);
    if (isAppended && !this.ended) this.replica.appendDone(now());
    return isAppended;
  }

  private planMaintenance(): void {
    if (this._isMaintenancePlanned || this.ended) return;
    this._isMaintenancePlanned = true;
    this.ports.planMaintenance();
  }
}

/**
 * Whether these effects complete client requests. Their responses must be built from the store as it is now, so a
 * synchronous append, which lets further entries be applied, must not come first.
 */
function completesRequests({ outcomes, reads, leases }: Effects): boolean {
  return outcomes.length + reads.length + leases.length > 0;
}
