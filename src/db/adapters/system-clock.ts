// The clock of a member on Node. Its time is monotonic, and includes the time that the machine is suspended.
//
// Problem: on Linux, performance.now() stops during a suspension. A leader that wakes up would believe that a quorum
// has just answered it, and that its leases haven't aged, although another leader may have been elected hours ago.
//
// Idea: the machine's uptime includes suspensions, but it is coarse and slow to read. So it is read only when the wall
// clock has jumped, and then tells whether the machine was suspended or the wall clock was set.
//
// On macOS, performance.now() includes suspensions already. The uptime has only whole seconds there, so the correction
// would move the clock by up to a second whenever the wall clock is set.
import { uptime } from "node:os";
import type { Clock } from "../../base/index.ts";

/** Shorter suspensions don't matter; Linux's uptime is exact to 10 ms. */
const JUMP_MS = 100;

/** All in ms; only differences count. */
export interface TimeSources {
  monotonic(): number;
  wall(): number;
  uptime(): number;
}

/** The clock for a value of `process.platform`. */
export function memberClock(platform: string, sources: TimeSources): Pick<Clock, "now"> {
  return platform === "linux" ? new UptimeClock(sources) : { now: () => sources.monotonic() };
}

class UptimeClock {
  private readonly sources: TimeSources;
  private readonly startOfUptime: number;
  private startOfWall: number;
  private suspendedMs = 0;

  constructor(sources: TimeSources) {
    this.sources = sources;
    this.startOfUptime = sources.uptime() - sources.monotonic();
    this.startOfWall = sources.wall() - sources.monotonic();
  }

  now(): number {
    const monotonic = this.sources.monotonic();
    const startOfWall = this.sources.wall() - monotonic;
    if (Math.abs(startOfWall - this.startOfWall) >= JUMP_MS) {
      this.startOfWall = startOfWall;
      const suspendedMs = this.sources.uptime() - monotonic - this.startOfUptime;
      if (suspendedMs >= this.suspendedMs + JUMP_MS) this.suspendedMs = suspendedMs;
    }
    return monotonic + this.suspendedMs;
  }
}

const clock = memberClock(process.platform, {
  monotonic: () => performance.now(),
  wall: () => Date.now(),
  uptime: () => uptime() * 1000,
});

/** The time of all events of a replica in this process, in ms. */
export const monotonicMs = (): number => clock.now();

/** Node's timers, and the time of `monotonicMs`. Pending timers keep the process alive. */
export const systemClock: Clock = {
  now: monotonicMs,
  wallMs: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return { cancel: () => clearTimeout(timer) };
  },
  every(ms, callback) {
    const timer = setInterval(callback, ms);
    return { cancel: () => clearInterval(timer) };
  },
  nextTurn: (callback) => void setImmediate(callback),
};
