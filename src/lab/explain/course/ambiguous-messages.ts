// The course does not specify the messages between replicas, so the diagnosis infers which ones are votes and appends.
// This file decides whether that inference is reliable enough to state a finding as a fact, in runs and in steps.
import { classifyMessage } from "../recording/message-meaning.ts";
import { formOf, isAppend, isVoteRequest, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import type { RuleFinding } from "./finding.ts";
import { asGuess } from "./guessed-fields.ts";
import type { CauseKind } from "./mistakes.ts";

/** The sentence that follows a finding that depends on ambiguous messages. */
export const AMBIGUITY_CAVEAT =
  "That is a guess, because the tester cannot reliably interpret your message types and fields.";

/** The causes of a wrong get that unambiguous messages can prove. */
export const PROVABLE_READS: readonly CauseKind[] = ["read-at-follower", "read-at-deposed-leader"];

/** Turns the findings that depend on who was elected into guesses, unless the messages are unambiguous. */
export function withAmbiguityCaveats(recording: Recording, findings: readonly RuleFinding[]): readonly RuleFinding[] {
  const needsCaveat = ({ kind, interpretsVotes = false, reliesOnGuessedFields = false }: RuleFinding) =>
    !reliesOnGuessedFields && (interpretsVotes || PROVABLE_READS.includes(kind));
  if (!findings.some(needsCaveat) || hasUnambiguousMessages(recording)) return findings;
  return findings.map((finding) => (needsCaveat(finding) ? asGuess(finding, AMBIGUITY_CAVEAT) : finding));
}

/**
 * Whether the messages can be interpreted reliably: their names match their observed behaviour, and every vote and
 * append has a term. Each election must also use one request format, because a second format may be a non-binding
 * pre-vote. All granted votes must have one format, because a second may be a rejection (`success: true, granted: 0`).
 */
export function hasUnambiguousMessages(recording: Recording): boolean {
  const matchesName = (learned: RecordedPeerMessage): boolean => {
    const send = recording.event(learned.event);
    const byName = send.type === "send" ? classifyMessage(send) : learned;
    if (byName.kind !== "vote" && learned.kind !== "vote" && !isAppend(byName) && !isAppend(learned)) return true;
    const isSame =
      byName.kind === learned.kind && byName.isAnswer === learned.isAnswer && byName.isYes === learned.isYes;
    return isSame && byName.term !== undefined;
  };
  const campaigns = Map.groupBy(recording.peers.filter(isVoteRequest), ({ from, term }) => `${from}/${term}`);
  const votes = recording.peers.filter(({ kind, isYes }) => kind === "vote" && isYes === true);
  const haveOneFormat = [...campaigns.values(), votes].every(haveSameFormat);
  return recording.peers.every(matchesName) && haveOneFormat && haveMeaningfulTerms(recording);
}

/** Every term begins with an election, so no append can have a higher term than all vote requests. */
function haveMeaningfulTerms({ peers }: Recording): boolean {
  const requests = peers.filter(isVoteRequest);
  if (requests.length === 0) return true;
  const highestTerm = requests.reduce((highest, { term = 0 }) => Math.max(highest, term), 0);
  return peers.filter(isAppend).every(({ term = 0 }) => term <= highestTerm);
}

function haveSameFormat(messages: readonly RecordedPeerMessage[]): boolean {
  return new Set(messages.map(formOf)).size <= 1;
}
