// A process that a program has started to be the shared member. The directory's lock picks one among all candidates.
import { messageOf } from "../../base/index.ts";
import { type Launch, type MemberProgram, type Report, readLines, readMessages } from "../protocol.ts";
import { spawnMember } from "../spawn.ts";

export type Refusal = Extract<Report, { readonly reason: string }>;

export class Candidate {
  hasExited = false;
  refusal: Refusal | undefined;

  /** `print` gets the lines that bypass the member's log, such as those of a crash. */
  constructor(launch: Launch, program: MemberProgram, print: (line: string) => void) {
    const { stdout, stderr } = spawnMember(launch, program).on("error", (error) => {
      this.refusal = { type: "refused", reason: messageOf(error) };
    });
    const refused = (refusal: Refusal): void => {
      this.refusal = refusal;
    };
    // It isn't this program's child, so only its pipes show its exit.
    void Promise.all([stdout && readMessages(stdout, refused), stderr && readLines(stderr, print)]).then(() => {
      this.hasExited = true;
    });
  }
}
