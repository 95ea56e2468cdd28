// One destination of the log: a terminal, a pipe, a socket or a file. Writing to it never blocks the event loop.
//
// The reader of a log may stall: a full pipe, a terminal paused with Ctrl-S, a hung disk. The member must keep serving,
// and must still stop on SIGTERM.
// - Pipes, sockets and terminals are opened with O_NONBLOCK. A line is written immediately, or the write fails with
//   EAGAIN.
// - Files have no such mode. A thread of Node's pool writes them, one write at a time; a hung disk holds up that thread
//   alone.
// Lines that cannot be written yet are queued, and retried. When the queue is full, further lines are dropped and
// counted. Lines with priority have a much longer queue, which the others cannot fill.
import { constants, fstatSync, mkdirSync, openSync, statSync, write, writeSync } from "node:fs";
import path from "node:path";
import { isatty } from "node:tty";
import type { DestinationStream } from "pino";
import { inheritOwnerSync } from "../../platform/files/index.ts";

/** A line is accepted while the queue is shorter than this, however long the line is. */
const QUEUED_BYTES_MAX = 1024 * 1024;
const PRIORITY_QUEUED_BYTES_MAX = 64 * 1024 * 1024;
/** Lines are joined for one write until it has this size. */
const BATCH_BYTES = 1024 * 1024;
const RETRY_MS = 100;
/** How long an exit waits for the last lines. */
const FLUSH_TIMEOUT_MS = 1000;
/** A write to a file that takes longer counts as hung. */
const HUNG_MS = 500;

export interface OutputListener {
  /** The output accepts lines again, after `lines` were dropped. `withPriority` of them had priority. */
  readonly recovered: (lines: number, withPriority: number) => void;
}

/** `mode` applies to a new file, minus the umask. */
export type OutputDestination = "stdout" | "stderr" | { readonly file: string; readonly mode: number };

interface Target {
  readonly fd: number;
  /** Whether a write fails with EAGAIN instead of blocking. */
  readonly isNonBlocking: boolean;
}

export class LogOutput implements DestinationStream {
  readonly #target: Target;
  readonly #listener: OutputListener;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  /** The write in progress on the thread pool, and its start. */
  #inFlight: { readonly bytes: Buffer; readonly since: number } | undefined;
  #retry: NodeJS.Timeout | undefined;
  #dropped = 0;
  #unreported = { lines: 0, withPriority: 0 };
  #drainWaiters: (() => void)[] = [];

  /** Use `openOutput`. */
  constructor(target: Target, listener: OutputListener) {
    this.#target = target;
    this.#listener = listener;
  }

  /** Lines dropped since the start. */
  get droppedLines(): number {
    return this.#dropped;
  }

  write(line: string, { hasPriority = false }: { readonly hasPriority?: boolean } = {}): void {
    const bytesMax = hasPriority ? PRIORITY_QUEUED_BYTES_MAX : QUEUED_BYTES_MAX;
    if (this.#queuedBytes >= bytesMax) this.#send();
    if (this.#queuedBytes >= bytesMax) {
      this.#dropped++;
      this.#unreported.lines++;
      if (hasPriority) this.#unreported.withPriority++;
      return;
    }
    const bytes = Buffer.from(line);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    if (this.#retry === undefined) this.#send();
  }

  /** Resolves when every line is written, or after a second if the output does not take them. */
  written(): Promise<void> {
    if (this.#queuedBytes === 0 && this.#inFlight === undefined) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, FLUSH_TIMEOUT_MS);
      this.#drainWaiters.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  /**
   * Flushes synchronously at process exit, when callbacks no longer run. Returns false if a write is hung, which would
   * also hang Node's exit, because Node waits for its pool threads.
   */
  writeLast(): boolean {
    if (this.#inFlight !== undefined && performance.now() - this.#inFlight.since >= HUNG_MS) return false;
    this.#writeNow();
    return true;
  }

  #send(): void {
    if (this.#target.isNonBlocking) this.#writeNow();
    else if (this.#inFlight === undefined) this.#writeInThread();
  }

  #writeNow(): void {
    while (this.#queuedBytes > 0) {
      const bytes = this.#takeBatch();
      try {
        this.#requeue(bytes.subarray(writeSync(this.#target.fd, bytes)));
      } catch {
        this.#requeue(bytes); // a full pipe, a full disk or a closed reader must not stop the member
        this.#retryLater();
        return;
      }
    }
    this.#onDrained();
  }

  #writeInThread(): void {
    const bytes = this.#takeBatch();
    this.#inFlight = { bytes, since: performance.now() };
    write(this.#target.fd, bytes, 0, bytes.length, null, (error, length) => {
      this.#inFlight = undefined;
      this.#requeue(bytes.subarray(error === null ? length : 0));
      if (error !== null) this.#retryLater();
      else if (this.#queuedBytes > 0) this.#writeInThread();
      else this.#onDrained();
    });
  }

  /** The first entries of the queue, up to BATCH_BYTES, so that a retry doesn't copy a long queue. */
  #takeBatch(): Buffer {
    let bytes = 0;
    const end = this.#queue.findIndex(({ length }, index) => {
      bytes += length;
      return index > 0 && bytes > BATCH_BYTES;
    });
    const lines = this.#queue.splice(0, end < 0 ? this.#queue.length : end);
    const batch = lines.length === 1 && lines[0] ? lines[0] : Buffer.concat(lines);
    this.#queuedBytes -= batch.length;
    return batch;
  }

  #requeue(rest: Buffer): void {
    if (rest.length === 0) return;
    this.#queue.unshift(rest);
    this.#queuedBytes += rest.length;
  }

  #retryLater(): void {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#send();
    }, RETRY_MS).unref();
  }

  #onDrained(): void {
    for (const resolve of this.#drainWaiters.splice(0)) resolve();
    const { lines, withPriority } = this.#unreported;
    if (lines === 0) return;
    this.#unreported = { lines: 0, withPriority: 0 };
    this.#listener.recovered(lines, withPriority);
  }
}

/**
 * Opens "stdout", "stderr" or a file, and creates the file's directories. Throws the system's error if it cannot be
 * written.
 */
export function openOutput(output: OutputDestination, listener: OutputListener): LogOutput {
  const target = typeof output === "object" ? openFile(output) : standardStream(output);
  return new LogOutput(target, listener);
}

function openFile({ file, mode }: Exclude<OutputDestination, string>): Target {
  mkdirSync(path.dirname(file), { recursive: true });
  const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants;
  const stats = statSync(file, { throwIfNoEntry: false });
  // Opening a named pipe write-only fails unless it has a reader. With O_RDWR, lines are buffered until one appears.
  const access = stats?.isFIFO() === true ? O_RDWR : O_WRONLY;
  const fd = openSync(file, access | O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK, mode);
  if (stats === undefined) inheritOwnerSync(file);
  return { fd, isNonBlocking: stats !== undefined && !stats.isFile() };
}

function standardStream(name: "stdout" | "stderr"): Target {
  const fd = name === "stdout" ? 1 : 2;
  const stats = fstatSync(fd);
  if (stats.isFile()) return { fd, isNonBlocking: false };
  try {
    // Opened again, because O_NONBLOCK would apply to every process that shares the descriptor.
    const { O_NOCTTY, O_NONBLOCK, O_WRONLY } = constants;
    return { fd: openSync(`/proc/self/fd/${fd}`, O_WRONLY | O_NOCTTY | O_NONBLOCK), isNonBlocking: true };
  } catch {
    // A socket, as from systemd, or a system without /proc. Node sets O_NONBLOCK when it makes a stream of a pipe or
    // socket.
    void process[name];
    return { fd, isNonBlocking: !isatty(fd) };
  }
}
