// One replica as a child process, with the runner's channel to it.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { messageOf } from "../../../base/index.ts";
import type { Channel } from "./channel.ts";
import { addGroup, killRemainingGroup, signalGroup } from "./process-groups.ts";
import type { ReplicaCommand } from "./replica-command.ts";
import { CRLF_REMEDY, showsCrlf } from "./script-file.ts";

/** The events of a replica's process. */
export interface ReplicaListener {
  output(stream: "stdout" | "stderr", text: string): void;
  /** The process exited without being killed. `how` describes its exit. */
  died(how: string): void;
}

/** How a replica is started. */
export interface ReplicaProcessOptions {
  readonly channel: Channel;
  readonly command: ReplicaCommand;
  readonly directory: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly listener: ReplicaListener;
}

/** The way a process exited after SIGTERM. */
export interface ExitReport {
  /** The time from SIGTERM to exit. */
  readonly tookMs: number;
  /** Whether SIGKILL was needed. */
  readonly ignoredSigterm: boolean;
}

const SIGTERM_TIMEOUT_MS = 2000;
/** The time allowed for an exited process's last output to arrive. */
const STDERR_TAIL_MS = 50;
const STDERR_TAIL_CHARACTERS = 400;

/**
 * A shell wrapper that delays the replica's program until a line arrives on descriptor 3, so that all replicas start
 * together. Node takes 5 to 30 ms to spawn a process, more on a busy machine. The fifth replica would say hello 0.1 s
 * after the first, which may have sent it a message by then. That fails the run under the original's rule.
 */
const START_GATE_SCRIPT = 'read line <&3; exec "$@" 3<&-';

/** A replica process that can be terminated and restarted. */
export class ReplicaProcess {
  readonly #options: ReplicaProcessOptions;
  #child: ChildProcess | undefined;
  #stderrTail = "";
  /** Set when termination begins, and kept until the next start. */
  #termination: Promise<ExitReport> | undefined;

  constructor(options: ReplicaProcessOptions) {
    this.#options = options;
  }

  /** Spawns the process, after any pending termination. Its program begins when `release` is called. */
  async start(): Promise<void> {
    await this.#termination;
    this.#termination = undefined;
    this.#stderrTail = "";
    try {
      this.#monitor(this.#spawn());
    } catch (error) {
      this.#options.listener.died(`cannot be started: ${messageOf(error)}`);
    }
  }

  /** Tells the shell wrapper to execute the replica's program. */
  release(): void {
    const gate = this.#child?.stdio[3];
    if (!(gate instanceof Writable)) return;
    gate.on("error", ignoreResult); // the process may have exited
    gate.end("\n");
  }

  send(message: Buffer | string): void {
    this.#options.channel.send(message);
  }

  pause(): void {
    if (this.#child?.pid !== undefined) signalGroup(this.#child.pid, "SIGSTOP");
  }

  resume(): void {
    if (this.#child?.pid !== undefined) signalGroup(this.#child.pid, "SIGCONT");
  }

  /** Sends SIGTERM, followed by SIGKILL if the process has not exited within SIGTERM_TIMEOUT_MS. */
  terminate(): Promise<ExitReport> {
    this.#termination ??= this.#terminate();
    return this.#termination;
  }

  /** Closes the channel; the process must have exited. */
  close(): void {
    this.#options.channel.close();
  }

  /** Spawns the wrapper. Some failures throw (arguments too long), while others emit "error" (no such program). */
  #spawn(): ChildProcess {
    const { command, channel, directory, environment } = this.#options;
    const program = [command.program, ...command.args, ...channel.args];
    return spawn("/bin/sh", ["-c", START_GATE_SCRIPT, "sh", ...program], {
      cwd: directory,
      env: { ...process.env, ...environment },
      stdio: [channel.usesPipes ? "pipe" : "ignore", "pipe", "pipe", "pipe"],
      detached: true,
    });
  }

  #monitor(child: ChildProcess): void {
    this.#child = child;
    if (child.pid !== undefined) addGroup(child.pid);
    const { channel } = this.#options;
    channel.attach(child);
    if (!channel.usesPipes) this.#listen(child, "stdout");
    this.#listen(child, "stderr");
    child.on("error", (error) => this.#handleExit(child, `cannot be started: ${error.message}`));
    child.on("exit", (status, signal) => {
      const how = signal === null ? `exit status ${status}` : signal;
      const timer = setTimeout(() => this.#handleExit(child, how), STDERR_TAIL_MS);
      child.once("close", () => {
        clearTimeout(timer);
        this.#handleExit(child, how);
      });
    });
  }

  async #terminate(): Promise<ExitReport> {
    const child = this.#child;
    if (child?.pid === undefined || hasEnded(child)) return { tookMs: 0, ignoredSigterm: false };
    const startedAt = performance.now();
    const ended = once(child, "exit");
    signalGroup(child.pid, "SIGTERM");
    // A stopped process handles no signal until it continues.
    signalGroup(child.pid, "SIGCONT");
    let ignoredSigterm = false;
    const { pid } = child;
    const timer = setTimeout(() => {
      ignoredSigterm = true;
      signalGroup(pid, "SIGKILL");
    }, SIGTERM_TIMEOUT_MS);
    await ended;
    clearTimeout(timer);
    return { tookMs: performance.now() - startedAt, ignoredSigterm };
  }

  #listen(child: ChildProcess, stream: "stdout" | "stderr"): void {
    const decoder = new StringDecoder("utf8");
    child[stream]?.on("data", (bytes: Buffer) => {
      const text = decoder.write(bytes);
      if (stream === "stderr") this.#stderrTail = (this.#stderrTail + text).slice(-STDERR_TAIL_CHARACTERS);
      this.#options.listener.output(stream, text);
    });
  }

  #handleExit(child: ChildProcess, how: string): void {
    if (child.pid !== undefined) killRemainingGroup(child.pid);
    child.stdout?.destroy();
    child.stderr?.destroy();
    if (this.#child !== child) return;
    this.#child = undefined;
    if (this.#termination === undefined) this.#options.listener.died(withStderrTail(how, this.#stderrTail));
  }
}

function withStderrTail(how: string, stderr: string): string {
  if (showsCrlf(stderr)) return `${how}; a script that it starts has Windows line endings (CRLF): ${CRLF_REMEDY}`;
  const lastLine = stderr.trimEnd().split("\n").at(-1)?.trim() ?? "";
  return lastLine === "" ? how : `${how}; its last output: ${lastLine}`;
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

function ignoreResult(): void {}
