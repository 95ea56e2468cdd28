// The protocol between programs and the process of their member, which reads a Launch from its standard input.
//
// A private member reports on the IPC channel, and stops when that closes. The kernel closes the channel when the
// program ends, however it ends. The reports of its log go to its standard error instead, whose queue is bounded.
//
// A shared member exchanges lines of JSON with each program on its control socket, and begins with a Greeting. Until it
// has that socket, it reports on its standard output. Programs of different releases share a member, and start each
// other's: only add to these types, and ignore unknown messages. Programs of version 0.3.0 read no `code` or `topic`, so
// the sentences in uncoded-texts.ts must stay.
import type { Readable } from "node:stream";
import type { ProcessIdentity } from "./run/index.ts";

export interface Launch {
  /** Flags of `keelson serve`, without --data-dir. SOCKET_URL stands for the member's own socket. */
  readonly flags: readonly string[];
  /** The data directory, as an absolute path. */
  readonly dir: string;
  /** The member creates `dir`, and removes it at its end. */
  readonly isTemporary: boolean;
  /** Texts by the file names that the flags give them. They are never written to disk. */
  readonly secrets: Readonly<Record<string, string>>;
  /** There is no `cluster`, so the start ends only when the member is ready. */
  readonly isAlone: boolean;
  readonly heapMb: number | undefined;
  readonly restoreFrom: string | undefined;
  /** The member must not begin an empty database: its directory may have been deleted since the program looked. */
  readonly isRestart?: boolean;
  /** Undefined for a private member. */
  readonly shared: Fingerprint | undefined;
  /** The process that starts a shared member. Version 0.3.0 doesn't name it. */
  readonly starter?: ProcessIdentity;
  /** The program of a private member reads log reports on standard error. Earlier releases print each line as it is. */
  readonly readsLogReports?: true;
}

export const SOCKET_URL = "unix://embedded";

/** Hashes of the options. Programs that share a member must agree on `cluster`, and should on `others`. */
export interface Fingerprint {
  readonly cluster: string;
  readonly others: string;
}

/** The member's program in one installation of the package. */
export interface MemberProgram {
  readonly version: string;
  readonly file: string;
  /** The options of Node with which it finds its dependencies. */
  readonly nodeOptions: string;
}

export interface Greeting {
  readonly type: "greeting";
  readonly pid: number;
  readonly program: MemberProgram;
  readonly fingerprint: Fingerprint;
  /** Its programs have all gone, and it is about to exit. */
  readonly isIdle: boolean;
  /** It reads the lists in run/holders.ts. Version 0.3.0 doesn't. */
  readonly readsLists?: true;
}

export interface Refusal {
  /**
   * "refused": the member can't start, or must not continue to. "in-use": another embedded member has locked the
   * directory, so this one exits.
   */
  readonly type: "refused" | "in-use";
  /** One line. */
  readonly reason: string;
  /** "in-use": any other process has the directory, such as `keelson serve`. Earlier releases send no code. */
  readonly code?: "in-use" | "other";
}

export interface LogReport {
  readonly type: "log";
  readonly line: string;
  readonly stream: "stdout" | "stderr";
  /**
   * "exit": the line explains the exit that follows. "peer-gone": other members cause this warning by stopping. Earlier
   * releases send no topic.
   */
  readonly topic?: "exit" | "peer-gone" | "other";
}

export type Report =
  | Greeting
  | Refusal
  /** The member exits, and must not be restarted. `problem` completes "the embedded member ...". */
  | { readonly type: "failed"; readonly problem: string }
  /** The member exits for a newer package, whose program starts the next one. */
  | { readonly type: "upgrading" }
  /** The member exits with the service that started it, and the other programs start the next one. */
  | { readonly type: "handing-over" }
  /** The peer port is open. */
  | { readonly type: "listening" }
  /** The member has become ready, or has lost its leader. */
  | { readonly type: "ready"; readonly isReady: boolean }
  | LogReport;

export type Request =
  /** The program accepts the greeting. `process` is the name of its ProcessIdentity. */
  | { readonly type: "attach"; readonly process?: string }
  /** The program no longer needs the member. If it was the last, the connection closes only with the member's exit. */
  | { readonly type: "stop" }
  /** The program has a newer package. */
  | { readonly type: "upgrade" };

/** A member that needs longer to stop is killed. Nothing that it has acknowledged is lost. */
export const STOP_MS_MAX = 10_000;

export function encode(message: Report | Request): string {
  return `${JSON.stringify(message)}\n`;
}

/** Calls `receive` for each complete line. Resolves when the stream has closed, also after an error. */
export function readLines(stream: Readable, receive: (line: string) => void): Promise<void> {
  let rest = "";
  stream.setEncoding("utf8").on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) receive(line);
  });
  return new Promise((resolve) => stream.on("error", () => undefined).once("close", () => resolve()));
}

/** Like `readLines`. A line that is no message closes the stream. */
export function readMessages<Message>(stream: Readable, receive: (message: Message) => void): Promise<void> {
  return readLines(stream, (line) => {
    let message: Message;
    try {
      message = { ...JSON.parse(line) };
    } catch {
      return void stream.destroy();
    }
    receive(message);
  });
}

/** A line of a member's standard error. Node writes there too, so not every line is a report. */
export function decodeStderr(line: string): LogReport {
  try {
    const report: LogReport = JSON.parse(line);
    if (report.type === "log") return report;
  } catch {
    // It is plain text.
  }
  return { type: "log", line, stream: "stderr" };
}

/** The problem of a member whose directory is gone. */
export function lostDirectory(directory: string): string {
  return `has lost its data: ${directory} was deleted or moved; restore it from a backup, or move it back`;
}
