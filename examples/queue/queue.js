// A task queue with delays, retries and dead letters. queue.d.ts describes the options.
//
// The keys under queues/NAME/ are:
//     tasks/DUE/ID    a waiting or running task, as { payload, attempts, error }; the keys sort by due time
//     locks/DUE/ID/   the lock of the worker that runs the task; it expires if that worker crashes
//     dead/DUE/ID     a task that has used up its attempts, or whose value is invalid
//     ids/ID          a recently used ID, which makes it safe to repeat `add`
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { compare, IndeterminateError, op } from "keelson";

const POLL_MS = 500;
const BACKOFF_MS_MAX = 3_600_000;
const ID_KEEP_SECONDS = 86_400;
/** Far below the request limit, so that a task still fits in a request after its error was added. */
const TASK_BYTES_MAX = 100_000;
const TIMER_MS_MAX = 2 ** 31 - 1;
const DUE_DIGITS = 15;
/** The error that a task has while it runs. It remains if the worker cannot record the outcome. */
const INTERRUPTED = "the attempt did not finish";

export function taskQueue(client, name) {
  if (typeof name !== "string" || name === "") throw new TypeError("the name of a queue must be a non-empty string");
  const prefix = `queues/${name}/`;
  return {
    add: (payload, options) => add(client, prefix, payload, options),
    work: (handle, options) => new Worker(client, prefix, handle, options).run(),
  };
}

async function add(client, prefix, payload, { id = randomUUID(), delayMs = 0, ...unknown } = {}) {
  rejectUnknown(unknown);
  if (!(delayMs < 1e12)) throw new TypeError(`delayMs must be a number below 1e12, not ${delayMs}`);
  if (typeof id !== "string" || id === "") throw new TypeError("the ID of a task must be a non-empty string");
  const task = JSON.stringify({ payload, attempts: 0 });
  if (Buffer.byteLength(id + task) > TASK_BYTES_MAX)
    throw new RangeError(`a task is limited to ${TASK_BYTES_MAX} bytes`);
  const waitMs = Math.max(0, delayMs);
  const token = randomUUID(); // lets a repeated transaction recognize its own write
  return await repeatIfIndeterminate(() =>
    client.transaction(async (tx) => {
      const owner = await tx.getText(`${prefix}ids/${id}`);
      if (owner !== undefined) return owner === token;
      tx.put(`${prefix}ids/${id}`, token, { ttlSeconds: waitMs / 1000 + ID_KEEP_SECONDS });
      tx.put(taskKey(prefix, Date.now() + waitMs, id), task);
      return true;
    }),
  );
}

class Worker {
  #client;
  #prefix;
  #handle;
  #options;
  #stop;
  /** The attempts in progress, by the key of their task. These promises never reject. */
  #running = new Map();
  #onFreeSlot = () => {};
  #isRunningInterruptedTask = false;

  constructor(client, prefix, handle, options = {}) {
    const { concurrency = 4, attemptsMax = 10, backoffMs = 1000, timeoutMs = 900_000, ...others } = options;
    const { ttlSeconds = 15, signal, ...unknown } = others;
    rejectUnknown(unknown);
    if (typeof handle !== "function") throw new TypeError("the handler must be a function");
    this.#options = { concurrency, attemptsMax, backoffMs, timeoutMs, ttlSeconds };
    for (const [name, value] of Object.entries(this.#options)) {
      if (!Number.isInteger(value) || value < 1 || value > TIMER_MS_MAX)
        throw new TypeError(`${name} must be an integer from 1 to ${TIMER_MS_MAX}, not ${value}`);
    }
    this.#client = client;
    this.#prefix = prefix;
    this.#handle = handle;
    this.#stop = AbortSignal.any([client.connection.ended, ...(signal ? [signal] : [])]);
  }

  async run() {
    const signal = this.#stop;
    while (!signal.aborted) {
      await this.#startDueTasks().catch((error) => signal.aborted || report(`cannot read ${this.#prefix}`, error));
      await sleep(POLL_MS, undefined, { signal }).catch(() => {});
    }
    await Promise.all(this.#running.values());
  }

  async #startDueTasks() {
    const { concurrency } = this.#options;
    for await (const key of dueKeys(this.#client, this.#prefix, { limit: concurrency, signal: this.#stop })) {
      if (this.#stop.aborted) return;
      if (this.#running.has(key)) continue;
      this.#running.set(key, this.#runIfFree(key));
      if (this.#running.size >= concurrency) await new Promise((resolve) => (this.#onFreeSlot = resolve));
    }
  }

  async #runIfFree(key) {
    const options = { ttlSeconds: this.#options.ttlSeconds };
    try {
      await this.#client.tryLock(this.#keyIn("locks", key), options, (lock) => this.#runLocked(key, lock));
    } catch (error) {
      report(`cannot process ${key}`, error);
    }
    this.#running.delete(key);
    this.#onFreeSlot();
  }

  async #runLocked(key, lock) {
    const kv = await this.#client.getKey(key);
    if (kv === undefined || this.#stop.aborted) return; // another worker may have finished the task
    const task = parseTask(kv.text);
    if (task === undefined || task.attempts >= this.#options.attemptsMax) {
      report(`${key} becomes a dead letter`, task?.error ?? "its value is invalid");
      await this.#write(kv, lock, op.delete(key), op.put(this.#keyIn("dead", key), kv.value));
    } else if (task.error !== INTERRUPTED) {
      await this.#attempt(kv, lock, task);
    } else if (!this.#isRunningInterruptedTask) {
      // A task that crashes its process also interrupts the other tasks there. Retrying them one at a time keeps it
      // from using up their attempts too.
      this.#isRunningInterruptedTask = true;
      await this.#attempt(kv, lock, task).finally(() => (this.#isRunningInterruptedTask = false));
    }
  }

  async #attempt(kv, lock, { payload, attempts }) {
    const { attemptsMax, backoffMs, timeoutMs } = this.#options;
    const key = kv.keyText;
    const id = key.slice(taskKey(this.#prefix, 0, "").length);
    const attempt = attempts + 1;
    // Parses the value again, because the handler may modify its payload.
    const taskWith = (error) => JSON.stringify({ ...kv.json(), attempts: attempt, error });
    // Count the attempt first, or a task that crashes its process would be retried forever.
    if (!(await this.#write(kv, lock, op.put(key, taskWith(INTERRUPTED))))) return;
    try {
      await runWithTimeout((signal) => this.#handle(payload, { id, attempt, signal }), timeoutMs, lock.signal);
    } catch (error) {
      report(`attempt ${attempt} of ${attemptsMax} failed for ${key}`, error);
      const due = Date.now() + Math.min(backoffMs * 2 ** attempts, BACKOFF_MS_MAX);
      const next = attempt < attemptsMax ? taskKey(this.#prefix, due, id) : this.#keyIn("dead", key);
      await this.#write(kv, lock, op.delete(key), op.put(next, taskWith(String(error).slice(0, 1000))));
      return;
    }
    await this.#write(kv, lock, op.delete(key));
  }

  /** Writes only while this worker holds the lock and the task exists, so a late or repeated write does no harm. */
  async #write(kv, lock, ...operations) {
    const when = [lock.held, compare.createRevision(kv.key, "=", kv.createRevision)];
    return (await repeatIfIndeterminate(() => this.#client.txn({ when, do: operations }).commit())).succeeded;
  }

  #keyIn(folder, key) {
    return this.#prefix + folder + key.slice(`${this.#prefix}tasks`.length);
  }
}

function taskKey(prefix, dueMs, id) {
  return `${prefix}tasks/${String(Math.ceil(dueMs)).padStart(DUE_DIGITS, "0")}/${id}`;
}

/** Yields the keys of the due tasks, oldest first. It reads one page at a time, so a backlog takes no memory. */
async function* dueKeys(client, prefix, { limit, signal }) {
  const rangeEnd = taskKey(prefix, Date.now() + 1, "");
  let from = `${prefix}tasks/`;
  for (;;) {
    const { kvs, more } = await client.get(from, { rangeEnd, limit, keysOnly: true, signal });
    for (const kv of kvs) yield kv.keyText;
    if (!more) return;
    from = Buffer.concat([kvs.at(-1).key, Buffer.of(0)]);
  }
}

/** Returns undefined for a value that is not a task. */
function parseTask(text) {
  try {
    const task = JSON.parse(text);
    return Number.isInteger(task.attempts) && task.attempts >= 0 ? task : undefined;
  } catch {
    return undefined;
  }
}

/** Rejects after `timeoutMs`, even if `action` ignores its signal. */
async function runWithTimeout(action, timeoutMs, lost) {
  lost.throwIfAborted();
  const timeout = new AbortController();
  const timedOut = new Promise((resolve) => timeout.signal.addEventListener("abort", resolve));
  const timer = setTimeout(() => timeout.abort(new Error(`the task timed out after ${timeoutMs} ms`)), timeoutMs);
  const signal = AbortSignal.any([lost, timeout.signal]);
  try {
    await Promise.race([action(signal), timedOut]);
    signal.throwIfAborted(); // an action that obeys its signal may have returned with its work unfinished
  } finally {
    clearTimeout(timer);
  }
}

/** Tries an idempotent write up to three times. If all fail, its outcome is still unknown. */
async function repeatIfIndeterminate(write) {
  try {
    return await write();
  } catch (error) {
    if (!(error instanceof IndeterminateError)) throw error;
    return await write()
      .catch(write)
      .catch(() => Promise.reject(error));
  }
}

function rejectUnknown(options) {
  const [name] = Object.keys(options);
  if (name !== undefined) throw new TypeError(`unknown option "${name}"`);
}

function report(what, error) {
  console.error("%s:", what, error);
}
