// Drives a replica on the event loop. It passes events to the replica as they arrive, and performs their effects in one
// batch per event loop iteration. Such a batch is called a turn.
import type { Clock, Timer } from "../../base/index.ts";
import { Driver, type Effects, type PeerMessage, type Replica } from "../replica/index.ts";
import type { LogDisk, LogDiskEvents } from "./ports.ts";
import { nextTurn } from "./sleep.ts";

export interface LoopPorts {
  readonly clock: Clock;
  readonly openDisk: (events: LogDiskEvents) => LogDisk;
  /** Delivers each message to its peer at most once, and never throws. */
  readonly send: (messages: readonly PeerMessage[]) => void;
  /** Receives the outcomes, reads and changes of a turn. */
  readonly deliver: (effects: Effects) => void;
  /** Called on a fatal error: a broken invariant or a disk failure. The replica must not be used afterwards. */
  readonly fail: (error: unknown) => void;
  /** Reports how long a write and sync of the log took. */
  readonly observeAppend: (seconds: number) => void;
  /** Reports how long an event or a turn blocked the event loop, if that was at least `slowMs`. */
  readonly observeSlow: (ms: number) => void;
  /** Reports how late a tick was, if that was at least `tickMs`. */
  readonly observeLateTick: (ms: number) => void;
}

/**
 * Events reach the replica through `handle`. Their effects are deferred until all events that have already arrived are
 * handled, so concurrent requests share one log record and one message per peer.
 */
export class ReplicaLoop {
  private readonly ports: LoopPorts;
  private readonly clock: Clock;
  private readonly disk: LogDisk;
  private readonly driver: Driver;
  private readonly timer: Timer;
  private readonly slowMs: number;
  private readonly replica: Pick<Replica, "readsDueAt">;
  private readTimer: Timer | undefined;
  private turnIsDue = false;
  private ended = false;

  constructor(
    replica: Replica,
    ports: LoopPorts,
    { tickMs, slowMs }: { readonly tickMs: number; readonly slowMs: number },
  ) {
    this.slowMs = slowMs;
    this.replica = replica;
    this.ports = ports;
    const { clock } = ports;
    this.clock = clock;
    const disk = ports.openDisk({
      appended: (ms) => {
        ports.observeAppend(ms / 1000);
        this.handle((now) => replica.appendDone(now));
      },
      backgroundDone: () => this.handle((now) => replica.backgroundDone(now)),
      failed: (error) => this.fail(replica.diskFailed(error)),
    });
    this.disk = disk;
    this.driver = new Driver(replica, {
      now: () => clock.now(),
      send: ports.send,
      appendNow: (work) => {
        const ms = disk.appendNow(work);
        if (ms === undefined) return false; // the disk has declined to append synchronously
        ports.observeAppend(ms / 1000);
        return true;
      },
      append: (append) => disk.perform({ append, background: undefined }),
      background: (background) => disk.perform({ append: undefined, background }),
      deliver: ports.deliver,
      planMaintenance: () => clock.nextTurn(() => this.handle(() => this.driver.maintain())),
    });
    let tickDueAt = clock.now() + tickMs;
    this.timer = clock.every(tickMs, () => {
      const lateMs = clock.now() - tickDueAt;
      if (lateMs >= tickMs) ports.observeLateTick(lateMs);
      tickDueAt = clock.now() + tickMs;
      this.handle((now) => replica.tick(now));
    });
    this.schedule();
  }

  /** The replica has stopped or failed, and its state must not be served. */
  get isEnded(): boolean {
    return this.ended;
  }

  /**
   * Runs `event`, which calls into the replica, and schedules a turn for its effects. Returns the result of `event`, or
   * undefined if the loop has ended. An exception from `event` is fatal: it ends the loop, and goes to `ports.fail`.
   */
  handle<Result>(event: (now: number) => Result): Result | undefined {
    if (this.ended) return undefined;
    try {
      const now = this.clock.now();
      const result = event(now);
      this.schedule();
      this.reportIfSlow(now);
      return result;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  /** Resolves when no work on the disk is in flight, and none is due. */
  async idle(): Promise<void> {
    do {
      await this.disk.idle();
      await nextTurn(this.clock); // finished work has effects, which may start more
    } while (!this.ended && (this.turnIsDue || this.driver.isMaintenancePlanned || this.disk.isWorking));
  }

  /** Accepts no more events. Work in flight finishes, but its results are ignored. */
  end(): void {
    this.ended = true;
    this.driver.end();
    this.timer.cancel();
    this.readTimer?.cancel();
  }

  private schedule(): void {
    if (this.turnIsDue) return;
    this.turnIsDue = true;
    this.clock.nextTurn(() => {
      this.turnIsDue = false;
      this.turn();
    });
  }

  private turn(): void {
    if (this.ended) return;
    try {
      const now = this.clock.now();
      this.driver.turn();
      this.scheduleReads(now);
      this.reportIfSlow(now);
    } catch (error) {
      this.fail(error);
    }
  }

  /** If the replica is delaying reads, schedules a turn for the time at which they are due. */
  private scheduleReads(now: number): void {
    const { readsDueAt } = this.replica;
    if (readsDueAt === undefined || readsDueAt <= now) return;
    if (this.ended || this.readTimer !== undefined) return;
    this.readTimer = this.clock.after(Math.ceil(readsDueAt - now), () => {
      this.readTimer = undefined;
      this.schedule();
    });
  }

  private reportIfSlow(began: number): void {
    const ms = this.clock.now() - began;
    if (ms >= this.slowMs) this.ports.observeSlow(ms);
  }

  private fail(error: unknown): void {
    if (this.ended) return;
    this.end();
    this.ports.fail(error);
  }
}
