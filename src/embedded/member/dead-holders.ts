// Implements `releaseOnExit` in the member: revokes the lock leases of application processes that have exited. Each
// such process (a holder) has a file that lists its series, which are ranges of lease ids. See ../run/holders.ts.
//
// A closed connection only triggers a check of whether the process has exited. It is not proof: after `stop`, or after
// a worker thread has exited, the process may still be doing the work that the lock protects.
import { rm } from "node:fs/promises";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import type { ReplicatedMember } from "../../db/member/index.ts";
import { type Holder, holdersIn, ownIdentity, readSeries, seriesOf, stateOf } from "../run/index.ts";

/** How `releaseSoon` polls for the exit of a process, which happens shortly after its connections close. */
const EXIT = { pollMs: 10, waitMs: 500 };
/** The scan of the leases yields to the event loop after this many. */
const LEASES_PER_TURN = 10_000;
/** The number of revocations that are proposed concurrently. */
const REVOCATIONS_MAX = 100;
/** No lease has this id, so revoking it changes nothing. */
const NO_LEASE = 0n;

export class DeadHolders {
  /** Undefined while the member is starting or restarting. */
  member: ReplicatedMember | undefined;
  readonly #runDirectory: string;
  readonly #ownIdentity = ownIdentity();
  #isPolling = false;

  /** `run` is the path of the directory that contains the holders' files. */
  constructor(run: string) {
    this.#runDirectory = run;
  }

  /**
   * Revokes the leases of the holders that have exited, and deletes their files. Resolves with true if any holder may
   * remain. Never rejects: after an error, the next call tries again.
   */
  async release(): Promise<boolean> {
    try {
      const holders = holdersIn(this.#runDirectory);
      const byState = Object.groupBy(holders, (holder) => stateOf(holder, this.#ownIdentity));
      const { ended = [], unknown = [], running = [] } = byState;
      if (this.member === undefined) return holders.length > 0;
      if (ended.length > 0) await revokeAll(this.member, await this.#seriesRecordedBy(ended));
      // A holder whose state cannot be determined is forgotten, so its leases expire after their TTL.
      await Promise.all([...ended, ...unknown].map(({ file }) => rm(file, { force: true })));
      return running.length > 0;
    } catch {
      return true; // the cluster has no leader, or the directory was deleted
    }
  }

  /**
   * The periodic check, which finds holders that exit long after disconnecting. It is skipped while the previous check
   * is still running, for example because there is no leader.
   */
  async poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    await this.release();
    this.#isPolling = false;
  }

  async #seriesRecordedBy(ended: readonly Holder[]): Promise<ReadonlySet<bigint>> {
    const all = new Set<bigint>();
    for (const holder of ended) {
      const recorded = await readSeries(holder);
      // Check again after reading. On systems without /proc, a new process that reuses the pid writes to the same file.
      if (stateOf(holder, this.#ownIdentity) === "ended") for (const series of recorded) all.add(series);
    }
    return all;
  }

  /** Calls `release` repeatedly for a short time. Use this when an application has disconnected unexpectedly. */
  async releaseSoon(): Promise<void> {
    const endMs = performance.now() + EXIT.waitMs;
    for (;;) {
      const mayHaveHolders = await this.release();
      if (!mayHaveHolders || performance.now() >= endMs) return;
      await delay(EXIT.pollMs);
    }
  }
}

/** Revokes all leases whose ids belong to one of the given series. */
async function revokeAll(member: ReplicatedMember, series: ReadonlySet<bigint>): Promise<void> {
  // The holder's last put may still be in flight, and would grant its lease after the scan below. So first let the
  // event loop read the sockets, which happens between two immediates. Then commit a no-op as a barrier: once it is
  // applied, so is every earlier proposal.
  await nextTurn();
  await nextTurn();
  await member.execute({ type: "lease-revoke", id: NO_LEASE, by: "cluster" });
  const ids: bigint[] = [];
  let visited = 0;
  for (const { id } of member.watchable.store.ordinaryLeases()) {
    if (series.has(seriesOf(id))) ids.push(id);
    if (++visited % LEASES_PER_TURN === 0) await nextTurn();
  }
  const revoke = (id: bigint) => member.execute({ type: "lease-revoke", id, by: "cluster" });
  while (ids.length > 0) await Promise.all(ids.splice(-REVOCATIONS_MAX).map(revoke));
}
