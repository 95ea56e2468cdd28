// The programs for which a member runs, as the member sees them.
import type { Socket } from "node:net";
import type { LogLine, LogReader } from "../../server/index.ts";
import { encode, type Launch, type Report } from "../protocol.ts";
import { logReportOf } from "./log-report.ts";

export interface Owner {
  /** Resolves when the member must stop. "broken": a program has just gone without `stop`, and is probably ending. */
  readonly gone: Promise<"released" | "broken">;
  /** Resolves when the report is sent, or can't be. */
  report(report: Report): Promise<void>;
  /** Takes the connections of the control socket, if there is one. */
  readonly accept?: (socket: Socket) => void;
  /** Undefined: the log goes to the standard streams as it is. */
  readonly logReader: LogReader | undefined;
  /** Calls `listener` whenever a program has gone without `stop`, and the member continues. */
  onBreak?(listener: () => void): void;
}

/** The one program of a private member. */
export function parentProgram({ readsLogReports }: Launch): Owner {
  const frame = (line: LogLine): string => (line.stream === "stderr" ? encode(logReportOf(line)) : `${line.text}\n`);
  return {
    logReader: readsLogReports && { frame },
    gone: new Promise((resolve) => {
      process.once("message", () => resolve("released")).once("disconnect", () => resolve("broken"));
      if (!process.connected) resolve("broken");
    }),
    report: (report) =>
      new Promise((resolve) =>
        process.connected ? process.send?.(report, undefined, {}, () => resolve()) : resolve(),
      ),
  };
}
