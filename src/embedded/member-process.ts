// The process of an embedded member, as one program knows it from the member's reports and its log.
import { EventEmitter, once } from "node:events";
import { realpathSync } from "node:fs";
import { inTermsOfOptions } from "./options.ts";
import { lostDirectory, type Report } from "./protocol.ts";
import { socketOf } from "./run/index.ts";

/** The lines that explain an exit: the member's own, V8's when the heap is full, and an uncaught error. */
const FATAL_LINE = /^(\S+ )?FATAL |^\{"level":"fatal"|^\w*Error\b|removed from the cluster; shutting down/;

/** The warnings that other members cause by stopping. They don't concern a member that stops, too. */
const PEER_GONE_LINE =
  /^\S+ WARN +(lost the connection to peer|cannot connect to peer|cannot transfer leadership|no leader)/;

export abstract class MemberProcess {
  readonly #failed = new AbortController();
  readonly #ended = new AbortController();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #hasListened = false;
  #isReady = false;
  #fatalLine: string | undefined;
  /** The data directory. Once the member listens, it has no links, which a deployment may point elsewhere. */
  dir: string;
  /** See Greeting.readsLists. */
  readsLists = true;

  constructor(dir: string) {
    this.dir = dir;
  }

  /** The member serves until `drained` has resolved. Never rejects. */
  abstract stop(drained?: Promise<unknown>): Promise<void>;

  /** Where the member serves clients now. Throws a system error if its directory is gone. */
  get socket(): string {
    return socketOf(this.dir, "client");
  }

  get failed(): AbortSignal {
    return this.#failed.signal;
  }

  /** Aborted by a failure or by `stopped`. */
  protected get ended(): AbortSignal {
    return this.#ended.signal;
  }

  listening(): Promise<void> {
    return this.#until(() => this.#hasListened);
  }

  ready(signal?: AbortSignal): Promise<void> {
    return this.#until(() => this.#isReady, signal);
  }

  protected receive(report: Report): void {
    if (report.type === "log" && report.stream === "stdout") process.stdout.write(`${report.line}\n`);
    else if (report.type === "log") this.print(report.line);
    if (this.ended.aborted) return;
    if ("reason" in report) this.fail(cannotStart(report.reason));
    if (report.type === "failed") this.fail(this.exited(report.problem));
    if (report.type === "listening" && !this.#hasListened) this.#listens();
    if (report.type === "ready") this.#isReady = report.isReady;
    this.#changes.emit("change");
  }

  /** Prints a line of the member's standard error. */
  protected print(text: string): void {
    if (this.ended.aborted && PEER_GONE_LINE.test(text)) return;
    const isJson = text.startsWith("{");
    const line = isJson ? text : inTermsOfOptions(text);
    if (FATAL_LINE.test(line)) this.#fatalLine = line;
    console.error(isJson ? line : `keelson: ${line}`);
  }

  /** The process has ended. Returns `how` with the line that explains it, if there was one. */
  protected exited(how: string): string {
    const line = this.#fatalLine;
    this.#fatalLine = undefined;
    this.#isReady = false;
    return line === undefined ? how : `${how}: ${line}`;
  }

  /** Only the first problem counts: an exit follows a refusal. */
  protected fail(problem: string): void {
    if (this.failed.aborted) return;
    const error = new Error(`the embedded member ${problem}`);
    if (this.#hasListened) console.error(`keelson: ${error.message}`); // until then, `open` rejects with it
    this.#end(error);
    this.#failed.abort(error);
  }

  protected stopped(): void {
    this.#end(new Error("the embedded member was stopped"));
  }

  #listens(): void {
    try {
      this.dir = realpathSync(this.dir);
      this.#hasListened = true;
    } catch {
      this.fail(lostDirectory(this.dir));
    }
  }

  #end(reason: Error): void {
    this.#ended.abort(reason);
    this.#changes.emit("change");
  }

  async #until(isMet: () => boolean, signal?: AbortSignal): Promise<void> {
    // The member doesn't keep the program alive, but a caller that waits for it does.
    const keepAlive = setInterval(() => undefined, 3_600_000);
    try {
      for (;;) {
        signal?.throwIfAborted();
        this.ended.throwIfAborted();
        if (isMet()) return;
        await once(this.#changes, "change", signal && { signal }).catch(() => undefined);
      }
    } finally {
      clearInterval(keepAlive);
    }
  }
}

/** A member's refusal as a problem for `fail`. */
export function cannotStart(reason: string): string {
  const isInUse = /the data directory .* is in use by /.test(reason);
  const advice = isInUse ? "; to share a directory, every program must open it with `shared: true`" : "";
  return `cannot start: ${inTermsOfOptions(reason)}${advice}`;
}
