// Drives a replica from Node's event loop: gathers the events of one turn, then has their effects carried out.
import { DiskShell, monotonicMs, type NodeDisk } from "../../db/adapters/index.ts";
import { Driver, type Effects, type PeerMessage, type Replica } from "../../db/replica/index.ts";

/** What the effects are carried out on. */
export interface LoopPorts {
  /** Delivers messages to peers: at most once, never throws. */
  readonly send: (messages: readonly PeerMessage[]) => void;
  /** Where the log is. */
  readonly disk: NodeDisk;
  /** Outcomes, reads, news: everything that others wait for. */
  readonly deliver: (effects: Effects) => void;
  /** The replica must not be used any more: a broken invariant, a failed disk. */
  readonly fail: (error: unknown) => void;
  /** A write and sync of the log has taken so long. */
  readonly observeAppend: (seconds: number) => void;
  /** An event, or what followed from it, has held everything else up for so long: at least `slowMs`. */
  readonly observeSlow: (ms: number) => void;
  /** A tick came so much too late: at least a tick. */
  readonly observeLateTick: (ms: number) => void;
}

/**
 * The event loop of one replica. Events go to the replica through `handle`; the effects of all events of a turn are taken together, after
 * Node has delivered what had arrived: so requests that arrive together share one record of the log and one message per peer.
 */
export class ReplicaLoop {
  private readonly ports: LoopPorts;
  private readonly disk: DiskShell;
  private readonly driver: Driver;
  private readonly timer: NodeJS.Timeout;
  private readonly slowMs: number;
  private turnIsDue = false;
  private ended = false;

  constructor(
    replica: Replica,
    ports: LoopPorts,
    { tickMs, slowMs }: { readonly tickMs: number; readonly slowMs: number },
  ) {
    this.slowMs = slowMs;
    this.ports = ports;
    const disk = new DiskShell(ports.disk, {
      appended: (ms) => {
        ports.observeAppend(ms / 1000);
        this.handle((now) => replica.appendDone(now));
      },
      backgroundDone: () => this.handle((now) => replica.backgroundDone(now)),
      failed: (error) => this.fail(replica.diskFailed(error)),
    });
    this.disk = disk;
    this.driver = new Driver(replica, {
      now: monotonicMs,
      send: ports.send,
      appendNow: (work) => {
        const ms = disk.appendNow(work);
        if (ms !== undefined) ports.observeAppend(ms / 1000);
        return ms !== undefined;
      },
      append: (append) => disk.perform({ append, background: undefined }),
      background: (background) => disk.perform({ append: undefined, background }),
      deliver: ports.deliver,
      planMaintenance: () => setImmediate(() => this.handle(() => this.driver.maintain())),
    });
    let tickDueAt = monotonicMs() + tickMs;
    this.timer = setInterval(() => {
      const lateMs = monotonicMs() - tickDueAt;
      if (lateMs >= tickMs) ports.observeLateTick(lateMs);
      tickDueAt = monotonicMs() + tickMs;
      this.handle((now) => replica.tick(now));
    }, tickMs);
    this.schedule();
  }

  /** Lets the replica see an event; its effects follow at the end of the turn. After the end it gives undefined. */
  handle<Answer>(event: (now: number) => Answer): Answer | undefined {
    if (this.ended) return undefined;
    try {
      const now = monotonicMs();
      const answer = event(now);
      this.schedule();
      this.noteTime(now);
      return answer;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  /** Resolves when no work on the disk is under way, and none is due. */
  async idle(): Promise<void> {
    do {
      await this.disk.idle();
      await new Promise((resolve) => setImmediate(resolve)); // what that has led to, comes in the turn that is due
    } while (!this.ended && (this.turnIsDue || this.driver.isMaintenancePlanned || this.disk.isWorking));
  }

  /** Takes no more events. Work that is under way ends, and is not heard. */
  end(): void {
    this.ended = true;
    this.driver.end();
    clearInterval(this.timer);
  }

  private schedule(): void {
    if (this.turnIsDue) return;
    this.turnIsDue = true;
    setImmediate(() => {
      this.turnIsDue = false;
      this.turn();
    });
  }

  private turn(): void {
    if (this.ended) return;
    try {
      const now = monotonicMs();
      this.driver.turn();
      this.noteTime(now);
    } catch (error) {
      this.fail(error);
    }
  }

  private noteTime(began: number): void {
    const ms = monotonicMs() - began;
    if (ms >= this.slowMs) this.ports.observeSlow(ms);
  }

  private fail(error: unknown): void {
    if (this.ended) return;
    this.end();
    this.ports.fail(error);
  }
}
