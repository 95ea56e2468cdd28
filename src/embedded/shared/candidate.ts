// A candidate is a process that an application has started to become the shared member (unrelated to Raft candidates).
// Several applications may start one at the same time. The candidate that locks the directory wins, and the rest exit.
import { messageOf } from "../../base/index.ts";
import {
  decodeStderr,
  type Launch,
  type LogReport,
  type MemberProgram,
  type Refusal,
  readLines,
  readMessages,
} from "../protocol.ts";
import { spawnMember } from "../spawn.ts";

export class Candidate {
  hasExited = false;
  /** Why the process could not start, if it has reported a reason or could not be spawned. */
  refusal: Refusal | undefined;

  /** Starts the process. `print` receives the output that bypasses the member's log, such as a crash's stack trace. */
  constructor(launch: Launch, program: MemberProgram, print: (report: LogReport) => void) {
    const { stdout, stderr } = spawnMember(launch, program).on("error", (error) => {
      this.refusal = { type: "refused", code: "other", reason: messageOf(error) };
    });
    const onRefusal = (refusal: Refusal): void => {
      this.refusal = refusal;
    };
    // The pipes are missing if the process could not be spawned.
    const stderrClosed = stderr && readLines(stderr, (line) => print(decodeStderr(line)));
    const stdoutClosed = stdout && readMessages(stdout, onRefusal);
    // The member is detached, so there is no "exit" event for it. It has exited when both of its pipes have closed.
    void Promise.all([stdoutClosed, stderrClosed]).then(() => {
      this.hasExited = true;
    });
  }
}
