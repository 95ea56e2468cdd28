// Carries out what a replica wants, in the order that ships: the server's event loop and the simulator's machines both do it through this.
import type { Work } from "../wal/index.ts";
import type { Effects } from "./effects.ts";
import type { PeerMessage } from "./peer-message.ts";
import type { Replica } from "./replica.ts";

/** What the effects are carried out on. */
export interface DriverPorts {
  /** The monotonic clock, ms. */
  readonly now: () => number;
  /** Delivers messages to peers: at most once, never throws. */
  readonly send: (messages: readonly PeerMessage[]) => void;
  /** Does an append before it returns, if that is quick; false: nothing was done, and `append` follows. */
  readonly appendNow: (work: Work) => boolean;
  /** Does an append; then an event calls Replica.appendDone. */
  readonly append: (work: Work) => void;
  /** Does background work; then an event calls Replica.backgroundDone. */
  readonly background: (work: Work) => void;
  /** Outcomes, reads, news: everything that others wait for. */
  readonly deliver: (effects: Effects) => void;
  /** Has `maintain` called, and a turn after it, once everything else that waits has had its turn. */
  readonly planMaintenance: () => void;
}

/** Events go to the replica itself; after those of one turn comes `turn`. */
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

  /** Takes the effects of all events since the last turn, and carries them out. */
  turn(): void {
    while (!this.ended && this.perform(this.replica.takeEffects(this.ports.now()))) {
      // What has become durable has effects of its own.
    }
  }

  /** Does a portion of what nobody waits for. */
  maintain(): void {
    this._isMaintenancePlanned = false;
    if (!this.ended && this.replica.maintain(this.ports.now())) this.planMaintenance();
  }

  /** Carries out nothing more, not even the rest of a turn. */
  end(): void {
    this.ended = true;
  }

  /** Gives whether the append among the effects is done already. */
  private perform(effects: Effects): boolean {
    const { messages, append, background, maintenanceDue } = effects;
    const { send, appendNow, now } = this.ports;
    if (messages.length > 0) send(messages);
    const isAppended = append !== undefined && !answers(effects) && !this.ended && appendNow(append);
    if (append !== undefined && !isAppended && !this.ended) this.ports.append(append);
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

/** Whether somebody waits for these effects, who has to be answered from the store as it is now. */
function answers({ outcomes, reads, leases }: Effects): boolean {
  return outcomes.length + reads.length + leases.length > 0;
}
