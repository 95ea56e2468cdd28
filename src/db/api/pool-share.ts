// The share of libuv's thread pool that callers without a user can occupy.
//
// The pool has one queue, and the log's writes go through it. Work that anyone can cause, such as verifying a JWT or reading a file of the cluster
// page, therefore waits here. A write finds only a few short tasks ahead of it, however many requests arrive.
import { Semaphore } from "./semaphore.ts";

/** Fewer would slow clients with JWTs, because a task's turn ends only when the event loop has seen its result. */
const TASKS_MAX = 16;

/** The pool belongs to the process, and so does its share. */
const share = new Semaphore({ permits: TASKS_MAX });

/** Runs `task`, which uses the pool for a few milliseconds at most, when the share has room. */
export function withPoolShare<Result>(task: () => Promise<Result>): Promise<Result> {
  return share.take(task);
}
