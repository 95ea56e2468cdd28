// One replica as a child process, with the runner's UDP socket for it.
import { type ChildProcess, spawn } from "node:child_process";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { messageOf } from "../../../base/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { addGroup, dissolveGroup, signalGroup } from "./process-groups.ts";
import type { ReplicaCommand } from "./replica-command.ts";
import { CRLF_REMEDY, showsCrlf } from "./script-file.ts";

/** The events of a replica's process. */
export interface ReplicaListener {
  datagram(bytes: Buffer, port: number): void;
  output(stream: "stdout" | "stderr", text: string): void;
  /** The runner's socket could not send a datagram to the replica. */
  sendFailed(error: Error, bytes: number): void;
  /** The process exited without being killed. `how` describes its exit. */
  died(how: string): void;
}

/** How a replica is started. */
export interface ReplicaProcessOptions {
  readonly id: CourseAddress;
  readonly others: readonly CourseAddress[];
  readonly command: ReplicaCommand;
  readonly directory: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly listener: ReplicaListener;
}

/** The way a process exited after SIGTERM. */
export interface ExitReport {
  /** From SIGTERM to the end of the process. */
  readonly tookMs: number;
  /** Whether SIGKILL was needed. */
  readonly ignoredSigterm: boolean;
}

const SIGTERM_TIMEOUT_MS = 2000;
/** The time allowed for an exited process's last output to arrive. */
const STDERR_TAIL_MS = 50;
const STDERR_TAIL_CHARACTERS = 400;
/** The kernel caps this at its own limit (net.core.rmem_max). */
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;
/** macOS refuses a datagram that exceeds the send buffer, which by default has 9,216 bytes. */
const SEND_BUFFER_BYTES = 256 * 1024;

/**
 * A shell wrapper that delays the replica's program until a line arrives on descriptor 3, so that all replicas start
 * together. Node takes 5 to 30 ms to spawn a process, more on a busy machine. The fifth replica would say hello 0.1 s
 * after the first, which may have sent it a message by then. That fails the run under the original's rule.
 */
const GATE = 'read line <&3; exec "$@" 3<&-';

/** A replica; it can be started again after it was ended. */
export class ReplicaProcess {
  readonly #options: ReplicaProcessOptions;
  readonly #socket: Socket;
  #child: ChildProcess | undefined;
  #port: number | undefined;
  #stderrTail = "";
  /** Set when termination begins, and kept until the next start. */
  #termination: Promise<ExitReport> | undefined;

  private constructor(options: ReplicaProcessOptions, socket: Socket) {
    this.#options = options;
    this.#socket = socket;
    socket.on("message", (bytes, { port }) => options.listener.datagram(bytes, port));
    // A receive can fail when the replica is just going away; the world learns that from the process itself.
    socket.on("error", () => {});
  }

  /** Binds the replica's socket and starts its process. */
  static async open(options: ReplicaProcessOptions): Promise<ReplicaProcess> {
    const socket = createSocket({
      type: "udp4",
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      sendBufferSize: SEND_BUFFER_BYTES,
      // The default looks every address up asynchronously; ours are literal.
      lookup: (host, _options, callback) => callback(null, host, 4),
    });
    const listening = once(socket, "listening");
    socket.bind({ port: 0, address: "127.0.0.1", exclusive: true });
    await listening;
    return new ReplicaProcess(options, socket);
  }

  /** The port of its socket on our side. */
  get localPort(): number {
    return this.#socket.address().port;
  }

  /** The port that its hello came from. */
  get replicaPort(): number | undefined {
    return this.#port;
  }

  /** Where to send from now on. */
  learnPort(port: number): void {
    this.#port = port;
  }

  /** Spawns the process, after any pending termination. Its program begins when `release` is called. */
  async start(): Promise<void> {
    await this.#termination;
    this.#termination = undefined;
    this.#port = undefined;
    this.#stderrTail = "";
    try {
      this.#attend(this.#spawn());
    } catch (error) {
      this.#options.listener.died(`cannot be started: ${messageOf(error)}`);
    }
  }

  /** Lets the program begin. */
  release(): void {
    const gate = this.#child?.stdio[3];
    if (!(gate instanceof Writable)) return;
    gate.on("error", ignoreResult); // the process may have ended
    gate.end("\n");
  }

  /** Sends a datagram; nothing happens while its port is unknown. */
  send(bytes: Buffer | string): void {
    if (this.#port === undefined) return;
    this.#socket.send(bytes, this.#port, "127.0.0.1", (error) => {
      if (error && this.#termination === undefined) this.#options.listener.sendFailed(error, Buffer.byteLength(bytes));
    });
  }

  pause(): void {
    if (this.#child?.pid !== undefined) signalGroup(this.#child.pid, "SIGSTOP");
  }

  resume(): void {
    if (this.#child?.pid !== undefined) signalGroup(this.#child.pid, "SIGCONT");
  }

  /** Ends the process: SIGTERM, and SIGKILL when that does not help in time. Never waits longer. */
  end(): Promise<ExitReport> {
    this.#termination ??= this.#terminate();
    return this.#termination;
  }

  /** Closes the socket; the process must have ended. */
  close(): void {
    this.#socket.close();
  }

  /** Some failures are thrown (arguments that are too long), others come as an event (no such program). */
  #spawn(): ChildProcess {
    const { command, id, others, directory, environment } = this.#options;
    const program = [command.program, ...command.args, String(this.localPort), id, ...others];
    return spawn("/bin/sh", ["-c", GATE, "sh", ...program], {
      cwd: directory,
      env: { ...process.env, ...environment },
      stdio: ["ignore", "pipe", "pipe", "pipe"],
      detached: true,
    });
  }

  #attend(child: ChildProcess): void {
    this.#child = child;
    if (child.pid !== undefined) addGroup(child.pid);
    this.#listen(child, "stdout");
    this.#listen(child, "stderr");
    child.on("error", (error) => this.#ended(child, `cannot be started: ${error.message}`));
    child.on("exit", (status, signal) => {
      const how = signal === null ? `exit status ${status}` : signal;
      const timer = setTimeout(() => this.#ended(child, how), STDERR_TAIL_MS);
      child.once("close", () => {
        clearTimeout(timer);
        this.#ended(child, how);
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

  #ended(child: ChildProcess, how: string): void {
    if (child.pid !== undefined) dissolveGroup(child.pid);
    child.stdout?.destroy();
    child.stderr?.destroy();
    if (this.#child !== child) return;
    this.#child = undefined;
    if (this.#termination === undefined) this.#options.listener.died(withStderrTail(how, this.#stderrTail));
  }
}

function withStderrTail(how: string, stderr: string): string {
  if (showsCrlf(stderr)) return `${how}; a script that it starts has Windows line endings (CRLF): ${CRLF_REMEDY}`;
  const lastLine = stderr.trimEnd().split("\n").at(-1) ?? "";
  return lastLine === "" ? how : `${how}; its last output: ${lastLine}`;
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

function ignoreResult(): void {}
