// Runs the shell on real replica processes, and keeps their latest output.
import { textWithStderr } from "../../lab/explain/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import type { CourseAddress } from "../protocol.ts";
import { formatOriginalLine, formatTimedLine } from "../report/index.ts";
import { ProcessHost, type ProcessHostOptions } from "../runner/processes/process-host.ts";
import { runEventOf } from "../runner/run-event.ts";
import type { VerdictOccurrence } from "../runner/world/verdicts.ts";
import type { Script } from "../steps/attempt.ts";
import { awaitCluster, awaitLateElection, runCommand } from "./commands.ts";
import { type CommandResult, SHELL_TOPIC, ShellWorld, type ShellWorldOptions } from "./shell-world.ts";

/** The options of a ProcessShell. */
export interface ProcessShellOptions
  extends Pick<ProcessHostOptions, "command" | "seed" | "directory">,
    Pick<ShellWorldOptions, "replicas" | "timeoutMs"> {
  /** The program and its version, for the trace. */
  readonly producer: string;
  /** Receives crashes, invalid messages and warnings when they occur, which may be between commands. */
  readonly onProblem: (text: string, severity: VerdictOccurrence["severity"]) => void;
}

/** The log file stops growing at a limit, so the latest lines are kept in memory. */
const LOG_LINES_KEPT = 1000;
const STDERR_LINES_KEPT = 10;

/** A cluster of replica processes. Call `start`, then `execute` for one command at a time, and finally `stop`. */
export class ProcessShell {
  readonly #options: ProcessShellOptions;
  readonly #host: ProcessHost<ShellWorld<Buffer>>;
  readonly #log: string[] = [];
  readonly #stderr = new Map<CourseAddress, readonly string[]>();
  #running: Promise<unknown> | undefined;

  /** Throws RunDirectoryError if the directory cannot be used. */
  constructor(options: ProcessShellOptions) {
    this.#options = options;
    this.#host = new ProcessHost(
      { ...options, observe: (event) => this.#observe(event) },
      ({ observe }) => new ShellWorld<Buffer>({ ...options, observe, onProblem: (problem) => this.#report(problem) }),
    );
  }

  /** Starts the replicas, and waits a few seconds for their first election. Rejects with RunDirectoryError. */
  async start(): Promise<CommandResult> {
    const { replicas, seed, producer } = this.#options;
    const started = this.#run(awaitCluster(this.#host.world));
    this.#running = this.#host.run(runEventOf({ name: "shell", replicas }, { seed, producer }));
    await Promise.race([started, this.#running]);
    return started;
  }

  /**
   * If `start` stopped waiting for a leader early, waits for the rest of the timeout and describes the cluster again.
   * Otherwise returns undefined. A command may run meanwhile.
   */
  lateElection(): Promise<CommandResult> | undefined {
    const { world } = this.#host;
    return world.startupMsLeft > 0 ? this.#run(awaitLateElection(world)) : undefined;
  }

  /** Runs one line of input, which must not be blank. */
  execute(line: string): Promise<CommandResult> {
    this.#host.flushEvents(); // for the command `log`
    return this.#run(runCommand(this.#host.world, line, this.#log));
  }

  /** Stops all processes, and closes the log files. */
  async stop(): Promise<void> {
    this.#host.world.finish();
    await this.#running;
    await this.#host.stop();
    this.#host.close(undefined);
  }

  #run(script: Script<CommandResult>): Promise<CommandResult> {
    return new Promise((resolve) => this.#host.world.run(script, resolve));
  }

  #observe(event: TraceEvent): void {
    if (event.type === "replica-output" && event.stream === "stderr" && event.text.trim() !== "") {
      const { replica, text } = event;
      this.#stderr.set(replica, [...(this.#stderr.get(replica) ?? []), text].slice(-STDERR_LINES_KEPT));
    }
    const line = logLineOf(event);
    if (line !== undefined) this.#log.push(line);
    if (this.#log.length > LOG_LINES_KEPT) this.#log.shift();
  }

  #report({ severity, replica = "runner", text }: Pick<VerdictOccurrence, "severity" | "replica" | "text">): void {
    if (severity === "warning") return this.#options.onProblem(`warning: ${replica}: ${text}`, severity);
    const problem = { text: `${replica} ${text}`, stderr: this.#stderr.get(replica) };
    this.#options.onProblem(textWithStderr(problem), severity);
  }
}

/** Formats an event as `./run` does. Returns undefined if the log omits the event. */
function logLineOf(event: TraceEvent): string | undefined {
  if (event.type === "annotation" && event.topic === SHELL_TOPIC) return formatTimedLine("Shell", event);
  return event.type === "state" ? undefined : formatOriginalLine(event);
}
