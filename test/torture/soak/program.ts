// A simulated application that uses Keelson's client. It makes one call at a time, occasionally takes a lock, and
// watches another application's key. Sometimes it restarts without releasing its lock.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../../src/base/index.ts";
import { stackOf } from "../../../src/base/index.ts";
import { Client, CompactedError, IndeterminateError, type Lock, op, RpcError } from "../../../src/client/index.ts";
import { ACCOUNT, COUNTER, GUARDED, numberOf, OWN } from "./contents.ts";
import type { Writes } from "./writes.ts";

const COUNTERS = 64;
const ACCOUNTS = 64;
const LOCKS = 16;
const PAUSE_MS = { from: 100, to: 900 };
const LOCK_TTL_SECONDS = 3;
const LOCK_TIMEOUT_MS = 5000;

/** The state that all simulated applications of a run share. */
export interface Common {
  readonly endpoints: readonly string[];
  readonly programs: number;
  readonly writes: Writes;
  /** The current holder of each lock, from the applications' point of view. */
  readonly holders: Map<string, Lock>;
  readonly counts: {
    reads: number;
    failedReads: number;
    locks: number;
    lostLocks: number;
    restarts: number;
    rereads: number;
  };
  readonly onViolation: (what: string) => void;
}

export class Program {
  readonly #number: number;
  readonly #prng: Prng;
  readonly #common: Common;
  #client: Client;
  #sent = 0;
  /** The revision of the last acknowledged put of this application's key. */
  #ownRevision = 0;
  #isStopped = false;
  #doing = "";
  #running: Promise<unknown> = Promise.resolve();

  constructor(number: number, prng: Prng, common: Common) {
    this.#number = number;
    this.#prng = prng;
    this.#common = common;
    this.#client = this.#connect();
  }

  /** Describes the call in progress. */
  get doing(): string {
    return `program ${this.#number}: ${this.#doing}`;
  }

  start(): void {
    this.#running = Promise.all([this.#work(), this.#watch()]).catch((error: unknown) => {
      const text = stackOf(error);
      this.#common.onViolation(`${this.doing} threw ${text}`);
    });
  }

  /** Stops the application after its current call. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  #connect(): Client {
    const { endpoints } = this.#common;
    const first = this.#prng.integer({ from: 0, to: endpoints.length - 1 });
    return new Client({ endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)] });
  }

  async #work(): Promise<void> {
    while (!this.#isStopped) {
      await delay(this.#prng.integer(PAUSE_MS));
      const dice = this.#prng.integer({ from: 0, to: 99 });
      if (dice < 35) await this.#read();
      else if (dice < 60) await this.#put();
      else if (dice < 75) await this.#count();
      else if (dice < 90) await this.#move();
      else await this.#lock();
      this.#doing = "nothing";
    }
    this.#client.close(); // also closes the watch
  }

  /** Checks that a read reflects every write that was acknowledged before the read started. */
  async #read(): Promise<void> {
    this.#doing = "get";
    const { writes, counts, onViolation } = this.#common;
    const { newest } = writes;
    try {
      const { header, kvs } = await this.#client.get(`${OWN}${this.#number}`);
      counts.reads++;
      if (header.revision < newest)
        onViolation(`${this.doing} returned stale revision ${header.revision} (expected ${newest} or later)`);
      if ((kvs[0]?.modRevision ?? 0) < this.#ownRevision)
        onViolation(`${this.doing} missed its own write at revision ${this.#ownRevision}`);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      counts.failedReads++;
    }
  }

  async #put(): Promise<void> {
    await this.#write("put", async (mark) => {
      const { header } = await this.#client.put(`${OWN}${this.#number}`, `0 ${mark}`);
      this.#ownRevision = header.revision;
      return header.revision;
    });
  }

  async #count(): Promise<void> {
    const key = this.#oneOf(COUNTER, COUNTERS);
    await this.#write("update", async (mark) => {
      const kv = await this.#client.update(key, (before) => `${numberOf(before?.text) + 1} ${mark}`);
      return kv?.modRevision;
    });
  }

  async #move(): Promise<void> {
    const [from = "", to = ""] = this.#prng.shuffle(Array.from({ length: ACCOUNTS }, (_, key) => `${ACCOUNT}${key}`));
    const amount = this.#prng.integer({ from: 1, to: 100 });
    await this.#write("transaction", async (mark) => {
      await this.#client.transaction(async (tx) => {
        tx.put(from, `${numberOf(await tx.getText(from)) - amount} ${mark}`);
        tx.put(to, `${numberOf(await tx.getText(to)) + amount}`);
      });
      return undefined;
    });
  }

  async #lock(): Promise<void> {
    const { holders, counts, onViolation } = this.#common;
    const name = this.#oneOf("lock/", LOCKS);
    this.#doing = `lock ${name}`;
    const signal = AbortSignal.timeout(LOCK_TIMEOUT_MS);
    const lock = await this.#client.lock(name, { ttlSeconds: LOCK_TTL_SECONDS, signal }).catch((error: unknown) => {
      if (error instanceof RpcError || signal.aborted) return undefined;
      throw error;
    });
    if (lock === undefined) return;
    counts.locks++;
    if (!lock.lost.aborted) {
      if (holders.get(name)?.lost.aborted === false) onViolation(`${this.doing}: another program holds it`);
      holders.set(name, lock);
      await this.#useLock(name, lock);
    }
    if (lock.lost.aborted) counts.lostLocks++;
    if (holders.get(name) === lock) holders.delete(name);
    if (this.#prng.chance(0.1)) return this.#restart();
    this.#doing = `release ${name}`;
    await lock.release().catch((error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
    });
  }

  async #useLock(name: string, lock: Lock): Promise<void> {
    const key = name.replace("lock/", GUARDED);
    for (let left = this.#prng.integer({ from: 1, to: 3 }); left > 0 && !lock.lost.aborted; left--) {
      await this.#write("write under the lock", async (mark) => {
        const put = op.put(key, `${lock.revision} ${mark}`);
        const { succeeded, header } = await this.#client.txn().when(lock.held).do(put).commit();
        return succeeded ? header.revision : "refused";
      });
    }
  }

  /** Simulates a crash and a restart, without releasing any lock. */
  #restart(): void {
    this.#common.counts.restarts++;
    this.#client.close();
    this.#client = this.#connect();
  }

  /** Runs a write and records its outcome. `write` resolves with the revision if the client method returns one. */
  async #write(kind: string, write: (mark: string) => Promise<number | "refused" | undefined>): Promise<void> {
    const { writes } = this.#common;
    const mark = `${this.#number}.${++this.#sent}`;
    this.#doing = `${kind} ${mark}`;
    writes.sent(mark);
    try {
      const revision = await write(mark);
      if (revision === "refused") writes.refused(mark);
      else writes.acknowledged(mark, revision);
    } catch (error) {
      if (error instanceof IndeterminateError) writes.unknown(mark);
      else if (error instanceof RpcError) writes.refused(mark);
      else throw error;
    }
  }

  /** Watches the next application's key. That key is never deleted, so its versions must be consecutive. */
  async #watch(): Promise<void> {
    const { programs, counts, onViolation } = this.#common;
    const key = `${OWN}${(this.#number + 1) % programs}`;
    let version = 0;
    let startRevision = 1;
    while (!this.#isStopped) {
      try {
        for await (const { events } of this.#client.watch(key, { startRevision })) {
          for (const { kv } of events) {
            if (kv.version !== version + 1) onViolation(`${key}: version ${kv.version} arrived after ${version}`);
            version = kv.version;
            startRevision = kv.modRevision + 1;
          }
        }
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        if (error instanceof CompactedError) {
          counts.rereads++;
          const now = await this.#client.get(key).catch(() => undefined);
          if (now === undefined) continue;
          version = now.kvs[0]?.version ?? 0;
          startRevision = now.header.revision + 1;
        }
      }
      await delay(20);
    }
  }

  #oneOf(family: string, keys: number): string {
    return `${family}${this.#prng.integer({ from: 0, to: keys - 1 })}`;
  }
}
