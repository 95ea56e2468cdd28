// Log messages for voting blockers: the safety marks in identity.json that keep a member from voting, because its data
// can't be trusted.
import type { EventLog } from "../../db/member/index.ts";
import type { VotingBlocker } from "../identity/index.ts";

export const VOTING_BLOCKERS: Readonly<Record<VotingBlocker, string>> = {
  "rolled-back": "the log lacks entries that this member has acknowledged",
  corrupt: "a CORRUPT alarm is active for this member",
  forked: "this member's committed entries conflict with a leader's log",
  copy: "another process has responded with this member's ID",
};

/** Logs a warning for each safety mark that the operator has overridden. `cause` is the flag that overrode them. */
export function warnOfOverrides(log: EventLog, blockers: readonly VotingBlocker[], cause: string): void {
  for (const mark of blockers)
    log.warn(
      { mark },
      `${cause} overrides a safety flag in identity.json: ${VOTING_BLOCKERS[mark]}. The member votes and serves again, so acknowledged writes can be lost. If that is not intended, replace the member`,
    );
}
