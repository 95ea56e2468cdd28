// A member in its own process, restarted whenever it exits without having been stopped or removed.
import { type ChildProcess, fork } from "node:child_process";
import { type MemberEvent, OWNED_ENV_VAR, parseMemberEvent } from "../process/parent.ts";

/** The path of the running CLI script. */
const [, PROGRAM = ""] = process.argv;
const RESTART_MS = 1000;
/** Give up after this many consecutive exits during startup. */
const FAILED_STARTS_MAX = 3;
/** Exit status for invalid flags, unusable files or ports in use. */
const USAGE_EXIT_STATUS = 2;
/** A member that takes longer to stop is killed. */
const STOP_MS_MAX = 10_000;

export interface SupervisionListener {
  event(message: MemberEvent): void;
  /** The member exited, and is about to be restarted. `how` is "was killed by SIGKILL", for example. */
  restarting(how: string): void;
  /**
   * The member will not be restarted, because it rejected its flags or repeatedly failed to start. `stderr` is the end
   * of its standard error.
   */
  gaveUp(stderr: string): void;
}

export class SupervisedMember {
  readonly #flags: readonly string[];
  readonly #listener: SupervisionListener;
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;
  #failedStarts = 0;
  #wasEverReady = false;
  /** Whether the member was stopped or removed from its cluster, and is therefore not restarted. */
  #isFinished = false;

  /** Starts `keelson serve` with these flags. */
  constructor(flags: readonly string[], listener: SupervisionListener) {
    this.#flags = flags;
    this.#listener = listener;
    this.#start();
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Stops the member with SIGTERM, or with SIGKILL after a timeout. Resolves when the process has exited. */
  async stop(): Promise<void> {
    this.#isFinished = true;
    clearTimeout(this.#restart);
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    child.kill("SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS_MAX);
    await ended;
    clearTimeout(timer);
  }

  #start(): void {
    // In its own process group, so that Ctrl-C in the terminal reaches only this program. The channel closes when this
    // program ends, even by a crash.
    const child = fork(PROGRAM, ["serve", ...this.#flags], {
      detached: true,
      execArgv: [],
      env: { ...process.env, [OWNED_ENV_VAR]: "1" },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    this.#child = child;
    this.#failedStarts += 1;
    let stderr = "";
    child.stderr?.on("data", (text: Buffer) => {
      stderr = (stderr + text.toString()).slice(-2000);
    });
    child.on("message", (message) => {
      const event = parseMemberEvent(message);
      if (event === undefined) return;
      if (event.type === "removed") this.#isFinished = true;
      if (event.type === "ready") {
        this.#failedStarts = 0;
        this.#wasEverReady = true;
      }
      this.#listener.event(event);
    });
    child.once("close", (code, signal) => {
      if (this.#isFinished) return;
      const isUsageError = code === USAGE_EXIT_STATUS && !this.#wasEverReady;
      if (isUsageError || this.#failedStarts >= FAILED_STARTS_MAX) this.#listener.gaveUp(stderr.trim());
      else this.#scheduleRestart(signal === null ? `exited with status ${code}` : `was killed by ${signal}`);
    });
  }

  #scheduleRestart(how: string): void {
    this.#listener.restarting(how);
    this.#restart = setTimeout(() => this.#start(), RESTART_MS);
  }
}
