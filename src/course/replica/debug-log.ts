// A replica's output: its changes of role and term, or a full log on request (KEELSON_REPLICA_LOG), and state lines for
// traces (KEELSON_TRACE).
//
// Lines for standard output are written at the end of the event loop iteration, so that no datagram waits for them. The
// full log is written immediately, because it must show everything that a replica has sent, even if it is killed.
import { mkdirSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { RaftNode } from "../../raft/index.ts";

type RaftState = Pick<RaftNode, "role" | "term" | "votedFor" | "leader" | "commitIndex" | "lastApplied">;

const standardOutput = 1;

/** Writes lines of ASCII. Those of the full log begin with the time in seconds since the process started. */
export class DebugLog {
  /** The file descriptor of the full log, or undefined if that log is disabled. */
  readonly #descriptor: number | undefined;
  /** Whether to print a line of JSON to standard output whenever the Raft state changes. */
  readonly #traces: boolean;
  /** The lines that have not been written yet, in order. */
  #pending: string[] = [];
  #lastRoleLine = "";
  #lastStateLine = "";

  /**
   * `place` receives the full log: a directory, in which `id`.log is overwritten, or "-" for standard output. Without
   * it, only changes of role, term and leader go to standard output, where the simulator adds the time and the id.
   */
  constructor({ id, place, traces }: { id: string; place: string | undefined; traces: boolean }) {
    this.#traces = traces;
    if (place === "-") this.#descriptor = standardOutput;
    else if (place !== undefined) {
      mkdirSync(place, { recursive: true });
      this.#descriptor = openSync(join(place, `${id}.log`), "w");
    }
    process.on("exit", () => this.#flush()); // the last lines before an exception matter most
  }

  /** Adds a line to the full log, if there is one. */
  write(event: string): void {
    if (this.#descriptor === undefined) return;
    if (this.#descriptor === standardOutput) this.#flush();
    writeSync(this.#descriptor, `${(performance.now() / 1000).toFixed(3)} ${toAscii(event)}\n`);
  }

  /** Logs what has changed. Call it after every event. */
  observe({ role, term, votedFor, leader, commitIndex, lastApplied }: RaftState): void {
    const line = `${role} in term ${term}, leader ${leader ?? "unknown"}`;
    if (line !== this.#lastRoleLine) this.#writeChange(line);
    this.#lastRoleLine = line;
    if (!this.#traces) return;
    const state = JSON.stringify({
      keelson: "state",
      role,
      term,
      votedFor: votedFor ?? null,
      leader: leader ?? null,
      commitIndex,
      lastApplied,
    });
    if (state !== this.#lastStateLine) this.#print(state);
    this.#lastStateLine = state;
  }

  #writeChange(line: string): void {
    if (this.#descriptor === undefined) this.#print(line);
    else this.write(line);
  }

  #print(line: string): void {
    if (this.#pending.length === 0) setImmediate(() => this.#flush());
    this.#pending.push(line);
  }

  #flush(): void {
    const pending = this.#pending;
    this.#pending = [];
    for (const line of pending) writeSync(standardOutput, `${line}\n`);
  }
}

/**
 * Replaces everything but printable ASCII with "?". The course's original simulator splits output at arbitrary bytes,
 * and crashes on half a UTF-8 character.
 */
function toAscii(text: string): string {
  return text.replace(/[^ -~]/g, "?");
}
