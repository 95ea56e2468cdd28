// The process of an embedded member, as one program knows it from the member's reports and its log.
import { EventEmitter, once } from "node:events";
import { realpathSync } from "node:fs";
import { inTermsOfOptions } from "./options.ts";
import { type Launch, type LogReport, lostDirectory, type Refusal, type Report } from "./protocol.ts";
import { socketOf } from "./run/index.ts";
import { codeOf, topicOf } from "./uncoded-texts.ts";

export abstract class MemberProcess {
  readonly #failed = new AbortController();
  readonly #ended = new AbortController();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  /** The program's own texts, which the member's messages may quote. */
  readonly #given: readonly string[];
  #hasListened = false;
  #isReady = false;
  #fatalLine: string | undefined;
  /** The data directory. Once the member listens, it has no links, which a deployment may point elsewhere. */
  dir: string;
  /** See Greeting.readsLists. */
  readsLists = true;

  constructor({ dir, restoreFrom = "", flags }: Launch) {
    this.dir = dir;
    this.#given = [dir, realPathOf(dir), restoreFrom, ...flags.map((flag) => flag.slice(flag.indexOf("=") + 1))];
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
    if (report.type === "log") return this.print(report);
    if (this.ended.aborted) return;
    if ("reason" in report) this.fail(this.problemOf(report));
    if (report.type === "failed") this.fail(this.exited(report.problem));
    if (report.type === "listening" && !this.#hasListened) this.#listens();
    if (report.type === "ready") this.#isReady = report.isReady;
    this.#changes.emit("change");
  }

  /** Prints a line of the member's log. */
  protected print(report: LogReport): void {
    if (report.stream === "stdout") return void process.stdout.write(`${report.line}\n`);
    const topic = topicOf(report);
    if (topic === "peer-gone" && this.ended.aborted) return; // that doesn't concern a member that stops, too
    const isJson = report.line.startsWith("{");
    const line = isJson ? report.line : inTermsOfOptions(report.line, this.#given);
    if (topic === "exit") this.#fatalLine = line;
    console.error(isJson ? line : `keelson: ${line}`);
  }

  /** A member's refusal as a problem for `fail`. */
  protected problemOf(refusal: Refusal): string {
    const isInUse = codeOf(refusal) === "in-use";
    const advice = isInUse ? "; to share a directory, every program must open it with `shared: true`" : "";
    return cannotStart(`${inTermsOfOptions(refusal.reason, this.#given)}${advice}`);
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

/** A problem for `fail`. */
export function cannotStart(reason: string): string {
  return `cannot start: ${reason}`;
}

function realPathOf(file: string): string {
  try {
    return realpathSync(file);
  } catch {
    return file;
  }
}
