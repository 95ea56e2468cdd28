// A process that a program has started to be the shared member. The directory's lock picks one among all candidates.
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
  refusal: Refusal | undefined;

  /** `print` gets the lines that bypass the member's log, such as those of a crash. */
  constructor(launch: Launch, program: MemberProgram, print: (report: LogReport) => void) {
    const { stdout, stderr } = spawnMember(launch, program).on("error", (error) => {
      this.refusal = { type: "refused", code: "other", reason: messageOf(error) };
    });
    const refused = (refusal: Refusal): void => {
      this.refusal = refusal;
    };
    const printed = stderr && readLines(stderr, (line) => print(decodeStderr(line)));
    // It isn't this program's child, so only its pipes show its exit.
    void Promise.all([stdout && readMessages(stdout, refused), printed]).then(() => {
      this.hasExited = true;
    });
  }
}
