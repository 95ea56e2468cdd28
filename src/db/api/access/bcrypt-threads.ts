// The password hasher of a process: bcrypt on worker threads.
//
// A hash takes about 60 ms of CPU time, which would delay heartbeats on the event loop. The library's asynchronous
// functions don't help: they use libuv's pool, where the log's writes would queue behind them.

import { once } from "node:events";
import { createRequire } from "node:module";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import type { Worker } from "node:worker_threads";
import type * as bcrypt from "@node-rs/bcrypt";
import { startThread } from "../../../platform/threads/index.ts";
import { Semaphore } from "../semaphore.ts";
import type { PasswordHasher } from "./passwords.ts";

/** One core is left for the event loop. */
const THREADS = Math.min(4, Math.max(1, availableParallelism() - 1));
/** A thread needs about 10 MB, so an idle one exits. */
const IDLE_MS_MAX = 30_000;
/**
 * Limits a thread's code range. By default V8 reserves 512 MiB for each, which aborts the process under `ulimit -d` or
 * `-v`.
 */
const RESOURCE_LIMITS = { codeRangeSizeMb: 16 };

/** The worker's source code. It is a string so that a bundle needs no separate worker file. */
const WORKER_SOURCE = `
  const { parentPort, workerData: library } = process.getBuiltinModule("node:worker_threads");
  const bcrypt = process.getBuiltinModule("node:module").createRequire(library)(library);
  parentPort.on("message", ({ name, args }) => parentPort.postMessage(bcrypt[name](...args)));
`;

type Functions = Pick<typeof bcrypt, "hashSync" | "verifySync">;

interface IdleThread {
  readonly worker: Worker;
  readonly exitTimer: NodeJS.Timeout;
}

/** The fallback: bcrypt loaded in the main thread, and a semaphore that limits it to one task in libuv's pool. */
let preloaded: { readonly library: typeof bcrypt; readonly pool: Semaphore } | undefined;

/**
 * Preloads bcrypt in the main thread as a fallback. A member may outlive its package, for example when a deployment
 * deletes old releases, and a new worker can then no longer load the library. Never throws, because a member without
 * users does not need bcrypt.
 */
export function preloadBcrypt(): void {
  try {
    preloaded ??= { library: createRequire(import.meta.url)("@node-rs/bcrypt"), pool: new Semaphore({ permits: 1 }) };
  } catch {
    // The first attempt to hash a password reports the error.
  }
}

/** Calls `use` with the preloaded library. Rejects with `error` if the library was not preloaded. */
function usePreloaded<Result>(error: unknown, use: (library: typeof bcrypt) => Promise<Result>): Promise<Result> {
  if (preloaded === undefined) return Promise.reject(error);
  const { library, pool } = preloaded;
  return pool.run(() => use(library));
}

/** Threads start when they are needed. Idle ones don't keep the process alive. */
export class BcryptThreads implements PasswordHasher {
  readonly concurrency = THREADS;
  private readonly threads = new Semaphore({ permits: THREADS });
  private readonly idle: IdleThread[] = [];

  hash(password: string, cost: number): Promise<string> {
    const options = { cost, version: "2a" } as const; // the form that etcd writes
    return this.call("hashSync", password, options).catch((error: unknown) =>
      usePreloaded(error, (library) => library.hash(password, options)),
    );
  }

  verify(password: string, passwordHash: string): Promise<boolean> {
    return this.call("verifySync", password, passwordHash).catch((error: unknown) =>
      usePreloaded(error, (library) => library.verify(password, passwordHash)),
    );
  }

  /** If the function throws, its thread exits, and the promise rejects with the error. */
  private call<Name extends keyof Functions>(
    name: Name,
    ...args: Parameters<Functions[Name]>
  ): Promise<ReturnType<Functions[Name]>> {
    return this.threads.run(async () => {
      const worker = this.acquire();
      worker.postMessage({ name, args });
      const [result] = await once(worker, "message");
      this.release(worker);
      return result;
    });
  }

  private acquire(): Worker {
    const idle = this.idle.pop();
    if (idle === undefined) {
      const library = fileURLToPath(import.meta.resolve("@node-rs/bcrypt"));
      return startThread(WORKER_SOURCE, { workerData: library, resourceLimits: RESOURCE_LIMITS });
    }
    clearTimeout(idle.exitTimer);
    idle.worker.ref();
    return idle.worker;
  }

  private release(worker: Worker): void {
    // Threads become idle in the order in which their timers fire, so the first thread is this one.
    const exit = setTimeout(() => void this.idle.shift()?.worker.terminate(), IDLE_MS_MAX).unref();
    worker.unref();
    this.idle.push({ worker, exitTimer: exit });
  }
}
