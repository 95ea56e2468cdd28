// The release of the locks of programs that have ended (../run/holders.ts).
//
// A closed connection is only a reason to look: after `stop`, or the end of a worker thread, a duty may still run.
import { rm } from "node:fs/promises";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import type { ReplicatedMember } from "../../db/member/index.ts";
import { type Holder, holdersIn, ownIdentity, readSeries, seriesOf, stateOf } from "../run/index.ts";

/** A process closes its connections shortly before it has ended. */
const EXIT = { pollMs: 10, waitMs: 500 };
const LEASES_PER_TURN = 10_000;
const REVOCATIONS_MAX = 100;

export class DeadHolders {
  /** Undefined while none runs. */
  member: ReplicatedMember | undefined;
  readonly #run: string;
  readonly #own = ownIdentity();
  #isPolling = false;

  constructor(run: string) {
    this.#run = run;
  }

  /** Revokes their leases, and resolves with whether a holder may be left. Never rejects: the next call retries. */
  async release(): Promise<boolean> {
    try {
      const holders = holdersIn(this.#run);
      const { ended = [], unknown = [], running } = Object.groupBy(holders, (holder) => stateOf(holder, this.#own));
      if (this.member === undefined) return holders.length > 0;
      if (ended.length > 0) await revokeAll(this.member, await this.#seriesOf(ended));
      await Promise.all([...ended, ...unknown].map(({ file }) => rm(file, { force: true })));
      return running !== undefined;
    } catch {
      return true; // no leader, or no directory
    }
  }

  /** For a holder that ends after it has left. Does nothing while the last call waits for a leader. */
  async poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    await this.release();
    this.#isPolling = false;
  }

  async #seriesOf(ended: readonly Holder[]): Promise<ReadonlySet<bigint>> {
    const all = new Set<bigint>();
    for (const holder of ended) {
      const recorded = await readSeries(holder);
      // Without /proc, a new process with the same id uses the same file.
      if (stateOf(holder, this.#own) === "ended") for (const series of recorded) all.add(series);
    }
    return all;
  }

  /** For a program that is probably ending. */
  async releaseSoon(): Promise<void> {
    const endMs = performance.now() + EXIT.waitMs;
    while ((await this.release()) && performance.now() < endMs) await delay(EXIT.pollMs);
  }
}

/**
 * A holder's last put may still be in flight, and would grant its lease. So a write goes first: the log keeps their
 * order. No lease has the id 0.
 */
async function revokeAll(member: ReplicatedMember, series: ReadonlySet<bigint>): Promise<void> {
  for (let turns = 0; turns < 2; turns++) await nextTurn(); // the sockets are read between these two
  await member.execute({ type: "lease-revoke", id: 0n, by: "cluster" });
  const ids: bigint[] = [];
  let visited = 0;
  for (const { id } of member.watchable.store.ordinaryLeases()) {
    if (series.has(seriesOf(id))) ids.push(id);
    if (++visited % LEASES_PER_TURN === 0) await nextTurn();
  }
  const revoke = (id: bigint) => member.execute({ type: "lease-revoke", id, by: "cluster" });
  while (ids.length > 0) await Promise.all(ids.splice(-REVOCATIONS_MAX).map(revoke));
}
