// A private member belongs to a single application, and runs as its child process.
//
// A worker thread is not used because it would share libuv's four-thread pool with the application, so writes to the
// Raft log would queue behind the application's work.
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { messageOf } from "../base/index.ts";
import { cannotStart, MemberProcess } from "./member-process.ts";
import { decodeStderr, type Launch, type Report, type Request, readLines, STOP_MS_MAX } from "./protocol.ts";
import { ownProgram, spawnMember } from "./spawn.ts";

export class PrivateMember extends MemberProcess {
  readonly #child: ChildProcess;
  /** Resolves when the process has exited and its temporary directory, if any, has been removed. */
  readonly #gone: Promise<void>;

  /** Starts the member process. Throws if the member's entry script is missing. */
  constructor(launch: Launch) {
    super(launch);
    this.#child = spawnMember(launch, ownProgram());
    this.#child.on("message", (report: Report) => this.receive(report));
    this.#gone = this.#supervise(launch);
  }

  /** Stops the member. If `drained` is given, first waits for it to settle, unless the process exits earlier. */
  async stop(drained?: Promise<unknown>): Promise<void> {
    this.stopped(); // aborts `this.ended`
    const deadline = setTimeout(() => this.#child.kill("SIGKILL"), STOP_MS_MAX);
    await Promise.race([drained, this.#gone]);
    if (this.#child.connected) this.#child.send({ type: "stop" } satisfies Request, () => undefined);
    await this.#gone;
    clearTimeout(deadline);
  }

  async #supervise({ dir, isTemporary }: Launch): Promise<void> {
    const problem = await this.#waitForExit().catch((error: unknown) => cannotStart(messageOf(error)));
    // The member removes the directory itself, unless it was killed. A failure to remove it must not hide `problem`.
    if (isTemporary) await rm(dir, { recursive: true, force: true }).catch(() => undefined);
    if (problem !== undefined) this.fail(problem);
  }

  /**
   * Forwards the member's output until it exits. Resolves with a failure description, or undefined after a clean stop.
   */
  async #waitForExit(): Promise<string | undefined> {
    const child = this.#child;
    // The pipes are missing if the process could not be spawned.
    child.stdout?.on("data", (bytes: Buffer) => process.stdout.write(bytes));
    const printed = child.stderr && readLines(child.stderr, (line) => this.print(decodeStderr(line)));
    // Wait for the IPC channel to close, so that all reports have arrived. Skip that wait after `stop`: reports no
    // longer matter, and Deno emits no "disconnect" if the member exits without reading the stop request.
    const reported = Promise.race([once(child, "disconnect"), once(this.ended, "abort")]);
    const [exitEvent] = await Promise.all([once(child, "exit"), reported, printed]);
    const [status, signal] = exitEvent;
    const isCleanStop = status === 0 && this.ended.aborted;
    if (isCleanStop) return undefined;
    return this.exited(signal === null ? `exited with status ${status}` : `was killed by ${signal}`);
  }
}
