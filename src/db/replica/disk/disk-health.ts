// Detects a slow or hung disk from the write latency of the member's log (log-lag.ts) and store (store-lag.ts).
import type { Role } from "../../../raft/index.ts";
import { type LogIndexes, LogLag } from "./log-lag.ts";
import { type StoreCommits, StoreLag } from "./store-lag.ts";

/** A member whose log hangs cannot apply entries. With the other faults, the member still serves requests. */
export type DiskFault = "log hangs" | "log is slow" | "store hangs";

// The next four durations are measured in election timeouts.
/**
 * The log lag that counts as a fault. It is short enough for the leader to resign within three election timeouts, even
 * if a leadership transfer fails first.
 */
const LOG_LAG_MAX = 1.5;
/** The shortest wait for a store commit that can count as a fault. */
const STORE_WAIT_MIN = 2;
/** How long a fault is still reported after it was last observed. A slow disk is observable only during writes. */
const FAULT_HOLD = 5;
/** How long a past commit wait serves as the baseline for later waits. */
const STORE_BASELINE_WINDOW = 60;

/** A healthy store may need this long for a large commit, however short the election timeout is. */
const STORE_WAIT_MS_MIN = 2000;

/** All times are in milliseconds. */
export class DiskHealth {
  private readonly log: LogLag;
  private readonly store: StoreLag;
  private readonly gapMsMax: number;
  private readonly faultHoldMs: number;
  private observedAt: number | undefined;
  /**
   * The elapsed time, counting at most `gapMsMax` between two observations. This excludes pauses of the process, after
   * which a write that completed long ago may still appear to be pending.
   */
  private runningMs = 0;
  private wasLeader = false;
  /** The most recent fault, and the value of `runningMs` when it was last observed. */
  private lastFault: { readonly fault: DiskFault; readonly at: number } | undefined;

  constructor({ heartbeatIntervalMs, electionTimeoutMs }: Record<"heartbeatIntervalMs" | "electionTimeoutMs", number>) {
    this.gapMsMax = 2 * heartbeatIntervalMs;
    this.faultHoldMs = FAULT_HOLD * electionTimeoutMs;
    this.log = new LogLag({ lagMsMax: LOG_LAG_MAX * electionTimeoutMs, memoryMs: this.faultHoldMs });
    this.store = new StoreLag({
      waitMsMin: Math.max(STORE_WAIT_MS_MIN, STORE_WAIT_MIN * electionTimeoutMs),
      memoryMs: STORE_BASELINE_WINDOW * electionTimeoutMs,
    });
  }

  /**
   * Returns the current fault, or undefined if the disks are healthy. Call it after each batch of events, and therefore
   * at least once per heartbeat interval. Pass undefined for `store` while its commits are delayed deliberately, as
   * during defragmentation.
   */
  observe(
    replica: LogIndexes & { readonly role: Role },
    store: StoreCommits | undefined,
    now: number,
  ): DiskFault | undefined {
    if (this.observedAt !== undefined) this.runningMs += Math.min(now - this.observedAt, this.gapMsMax);
    this.observedAt = now;
    const at = this.runningMs;
    // A new leader accepts its current commit wait as normal. The previous leader may have resigned because all stores
    // are equally slow.
    if (replica.role === "leader" && !this.wasLeader) this.store.tolerateWait(at);
    this.wasLeader = replica.role === "leader";
    const logVerdict = this.log.observe(replica, at);
    const isStoreStalled = this.store.observe(store, at);
    // A hang is reported only while it lasts. For the FAULT_HOLD period after it, the log counts as slow.
    if (logVerdict !== undefined) this.lastFault = { fault: "log is slow", at };
    else if (isStoreStalled) this.lastFault = { fault: "store hangs", at };
    else if (this.lastFault !== undefined && at - this.lastFault.at > this.faultHoldMs) this.lastFault = undefined;
    return logVerdict === "hung" ? "log hangs" : this.lastFault?.fault;
  }
}
