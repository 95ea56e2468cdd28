// The programs of a shared member. Each holds a connection to the control socket, and the member runs while one does.
import type { Socket } from "node:net";
import { assert } from "../../base/index.ts";
import type { LogReader } from "../../server/index.ts";
import { encode, type Fingerprint, type MemberProgram, type Report, type Request, readMessages } from "../protocol.ts";
import { connectToMember, type ProcessIdentity } from "../run/index.ts";
import { logReportOf } from "./log-report.ts";
import type { Owner } from "./owner.ts";
import { Starter } from "./starter.ts";

/** A program that is restarted finds its member still running. */
const LINGER_MS = 3000;
/** A program that doesn't read misses log lines beyond this. */
const UNREAD_BYTES_MAX = 1024 * 1024;
const BACKLOG_LINES_MAX = 100;

export class AttachedPrograms implements Owner {
  readonly #program: MemberProgram;
  readonly #fingerprint: Fingerprint;
  readonly #starter: Starter | undefined;
  readonly #gone = Promise.withResolvers<"released" | "broken">();
  /** The connections that keep the member running, and those of them whose programs have accepted the greeting. */
  readonly #greeted = new Set<Socket>();
  readonly #attached = new Set<Socket>();
  /** The last report of each type, for programs that attach later. */
  readonly #state = new Map<Report["type"], Report>();
  /** The log lines since the last program has gone, for the next one. */
  readonly #backlog: Report[] = [];
  #phase: "new" | "used" | "leaving" = "new";
  #linger = this.#leaveLater();
  #onBreak = (): void => undefined;

  constructor(program: MemberProgram, fingerprint: Fingerprint, starter: ProcessIdentity | undefined) {
    this.#program = program;
    this.#fingerprint = fingerprint;
    this.#starter = starter && new Starter(starter, () => this.#handOver());
    // These lead to the program that has started this process, which may end first.
    for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  }

  get gone(): Promise<"released" | "broken"> {
    return this.#gone.promise;
  }

  readonly accept = (socket: Socket): void => {
    void readMessages<Request>(socket, (request) => this.#receive(socket, request)).then(() => this.#closed(socket));
    if (this.#phase === "leaving") return; // the exit closes the connection, and its program then starts a successor
    clearTimeout(this.#linger);
    this.#greeted.add(socket);
    assert(this.#phase === "used" || this.#attached.size === 0, "a new member has no attached programs");
    const isIdle = this.#phase === "used" && this.#attached.size === 0;
    const own = { pid: process.pid, program: this.#program, fingerprint: this.#fingerprint };
    socket.write(encode({ type: "greeting", ...own, isIdle, readsLists: true }));
  };

  readonly logReader: LogReader = { forward: (line) => this.#forward(logReportOf(line)) };

  async report(report: Report): Promise<void> {
    this.#state.set(report.type, report);
    for (const socket of this.#attached) socket.write(encode(report));
    if ("reason" in report) await new Promise((resolve) => process.stdout.write(encode(report), resolve));
  }

  onBreak(listener: () => void): void {
    this.#onBreak = listener;
  }

  #forward(report: Report): void {
    if (this.#attached.size === 0 && this.#backlog.push(report) > BACKLOG_LINES_MAX) this.#backlog.shift();
    for (const socket of this.#attached) if (socket.writableLength < UNREAD_BYTES_MAX) socket.write(encode(report));
  }

  #receive(socket: Socket, request: Request): void {
    const { type } = request;
    if (this.#phase === "leaving") return;
    if (type === "attach") {
      assert(this.#attached.size === 0 || this.#backlog.length === 0, "no line is held back from an attached program");
      this.#phase = "used";
      this.#attached.add(socket);
      this.#starter?.attached(socket, request.process);
      for (const report of [...this.#backlog.splice(0), ...this.#state.values()]) socket.write(encode(report));
    } else if (type === "upgrade") {
      void this.report({ type: "upgrading" });
      this.#leave();
    } else if (type === "stop") {
      if (this.#phase === "used" && this.#greeted.size === 1) return this.#leave();
      this.#remove(socket);
      socket.end();
    }
  }

  #closed(socket: Socket): void {
    if (this.#attached.has(socket)) this.#onBreak();
    this.#remove(socket);
  }

  #remove(socket: Socket): void {
    this.#attached.delete(socket);
    if (this.#greeted.delete(socket) && this.#greeted.size === 0) this.#linger = this.#leaveLater();
    this.#starter?.left(socket);
  }

  #handOver(): void {
    if (this.#phase === "leaving") return;
    void this.report({ type: "handing-over" });
    // Without a successor, only this member can release the locks of a starter that has just ended.
    this.#leave(this.#attached.size === 0 ? "broken" : "released");
  }

  /** After a stall of the event loop, the connections that have arrived meanwhile come first. */
  #leaveLater(): NodeJS.Timeout {
    return setTimeout(() => setImmediate(() => this.#greeted.size === 0 && this.#leave()), LINGER_MS);
  }

  #leave(how: "released" | "broken" = "released"): void {
    this.#phase = "leaving";
    this.#gone.resolve(how);
  }
}

/** Makes a shared member in `dir` exit now, if it has no programs left. */
export function dismissIdleMember(dir: string): void {
  const socket = connectToMember(dir, "control").on("error", () => undefined); // usually there is none
  socket.resume().write(encode({ type: "stop" }));
}
