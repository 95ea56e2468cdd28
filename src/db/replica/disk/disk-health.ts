// The verdict on a member's disks, from the lag of its log and of its store.
import type { Role } from "../../../raft/index.ts";
import { type LogIndexes, LogLag } from "./log-lag.ts";
import { type StoreCommits, StoreLag } from "./store-lag.ts";

/** With "log hangs", the member applies nothing. With the others it still serves. */
export type DiskFault = "log hangs" | "log is slow" | "store hangs";

// In election timeouts.
/** Leaves time for a transfer that fails, within three timeouts. */
const LOG_LAG_MAX = 1.5;
const STORE_WAIT_MIN = 2;
/** A fault lasts this long after its last sign, because a slow disk shows only while it writes. */
const AFTERMATH = 5;
const STORE_MEMORY = 60;

/** A healthy store may need this long for a large commit, however short the election timeout is. */
const STORE_WAIT_MS_MIN = 2000;

/** Times in ms. */
export class DiskHealth {
  private readonly log: LogLag;
  private readonly store: StoreLag;
  private readonly gapMsMax: number;
  private readonly aftermathMs: number;
  private observedAt: number | undefined;
  /** A clock that stops while the process does. Afterwards, finished work may be noticed later than the time. */
  private runningMs = 0;
  private wasLeader = false;
  private last: { readonly fault: DiskFault; readonly at: number } | undefined;

  constructor({ heartbeatIntervalMs, electionTimeoutMs }: Record<"heartbeatIntervalMs" | "electionTimeoutMs", number>) {
    this.gapMsMax = 2 * heartbeatIntervalMs;
    this.aftermathMs = AFTERMATH * electionTimeoutMs;
    this.log = new LogLag({ lagMsMax: LOG_LAG_MAX * electionTimeoutMs, memoryMs: this.aftermathMs });
    this.store = new StoreLag({
      waitMsMin: Math.max(STORE_WAIT_MS_MIN, STORE_WAIT_MIN * electionTimeoutMs),
      memoryMs: STORE_MEMORY * electionTimeoutMs,
    });
  }

  /**
   * Call it after each turn, and so at least once per heartbeat interval. Returns the current fault. Undefined for
   * `store`: its commits wait on purpose.
   */
  observe(
    replica: LogIndexes & { readonly role: Role },
    store: StoreCommits | undefined,
    now: number,
  ): DiskFault | undefined {
    this.runningMs += Math.min(now - (this.observedAt ?? now), this.gapMsMax);
    this.observedAt = now;
    const at = this.runningMs;
    // The previous leader may have left because of the same wait.
    if (replica.role === "leader" && !this.wasLeader) this.store.tolerateWait(at);
    this.wasLeader = replica.role === "leader";
    const log = this.log.observe(replica, at);
    const isStoreStalled = this.store.observe(store, at);
    if (log !== undefined) this.last = { fault: "log is slow", at };
    else if (isStoreStalled) this.last = { fault: "store hangs", at };
    else if (this.last !== undefined && at - this.last.at > this.aftermathMs) this.last = undefined;
    return log === "hung" ? "log hangs" : this.last?.fault;
  }
}
