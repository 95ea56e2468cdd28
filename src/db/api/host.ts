// The interface between a member's API and the program that runs it: a server process, or a simulation.
//
// The API takes time, timers and randomness only from here, and its modules keep no state. So several members can live
// in one process, and one that is paused doesn't delay the others. With a virtual clock, seeded bytes and a hasher
// without threads, gRPC calls are reproducible. The exception is --auth-token=jwt: its signatures are computed in
// libuv's pool.
import { randomBytes } from "node:crypto";
import type { Clock } from "../../base/index.ts";
import { BcryptThreads } from "./access/bcrypt-threads.ts";
import type { PasswordHasher } from "./access/passwords.ts";
import { Scheduler } from "./scheduler.ts";
import { Semaphore } from "./semaphore.ts";
import { SendQueues } from "./send-queues.ts";

/**
 * The number of permits of `ApiHost.poolShare`. Fewer would slow down JWT clients, because a permit is released only
 * after the event loop has processed the task's result.
 */
const POOL_TASKS_MAX = 16;

/** The longest delay of a timer. Node replaces a longer one by 1 ms. */
export const DELAY_MS_MAX = 2 ** 31 - 1;

export interface ApiHost {
  /**
   * A virtual clock must advance between event loop iterations, because a read waits for a large commit by polling once
   * per iteration.
   */
  readonly clock: Clock;
  /** One per member, on that member's clock. */
  readonly scheduler: Scheduler;
  /**
   * The source of token keys, nonces, lease ids and jitter. Outside a simulation it must be cryptographically secure.
   */
  readonly randomBytes: (length: number) => Uint8Array;
  /** Members of one process should share it. */
  readonly hasher: PasswordHasher;
  /**
   * The share of libuv's thread pool that anonymous callers can occupy. Members of one process should share it.
   *
   * The pool has one queue, and the log's writes go through it. Work that any client can cause, such as verifying a JWT
   * or reading a file of the web UI, waits here instead. A write then finds only a few short tasks ahead of it,
   * however many requests arrive.
   */
  readonly poolShare: Semaphore;
  /** Consults the operating system only for real sockets. */
  readonly sendQueues: Pick<SendQueues, "bytesOf">;
  /** Called for each chunk of an HTTP body. One turn can read gigabytes of them, so the host may free dead ones here. */
  readonly checkGarbage: () => void;
}

/** Creates a host on `clock`. Components missing from `overrides` use the Node implementations and are not shared. */
export function createApiHost(clock: Clock, overrides: Partial<Omit<ApiHost, "clock">> = {}): ApiHost {
  return {
    clock,
    scheduler: overrides.scheduler ?? new Scheduler(clock),
    randomBytes: overrides.randomBytes ?? randomBytes,
    hasher: overrides.hasher ?? new BcryptThreads(),
    poolShare: overrides.poolShare ?? new Semaphore({ permits: POOL_TASKS_MAX }),
    sendQueues: overrides.sendQueues ?? new SendQueues(clock),
    checkGarbage: overrides.checkGarbage ?? (() => undefined),
  };
}
