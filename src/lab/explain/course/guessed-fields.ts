// Marks the findings that depend on a guess about the fields of a replica's messages.
//
// A guess reaches a rule in many ways: a reply that is taken for a vote also makes its sender a follower, which ends a
// leadership, which makes a later get a read at a follower. So the rules don't track their dependencies. They run a
// second time without the guesses, and a finding counts as a fact only if both runs produce it.
import type { Steps } from "../../../base/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { RuleFinding } from "./finding.ts";
import { isMistake } from "./mistakes.ts";

/** Applies the rules, and turns each finding that depends on a guessed field into a guess. */
export function* findingsWithCaveats(
  recording: Recording,
  applyRules: (recording: Recording) => Steps<readonly RuleFinding[]>,
): Steps<readonly RuleFinding[]> {
  const findings = yield* applyRules(recording);
  if (findings.length === 0 || recording.guesses.length === 0) return findings;
  const independent = yield* applyRules(yield* recording.withoutGuesses());
  return findings.map((finding) => {
    if (independent.some((other) => confirms(other, finding))) return finding;
    return asGuess(finding, guessCaveat(recording));
  });
}

/** Turns a finding into a guess. `caveat` is a sentence that says what it assumes. */
export function asGuess(finding: RuleFinding, caveat: string): RuleFinding {
  const { kind, proof, evidence = "If the assumption is right, the trace proves it." } = finding;
  return {
    ...finding,
    kind: isMistake(kind) ? kind : "unknown",
    proof: `${proof} ${caveat}`,
    evidence,
    reliesOnGuessedFields: true,
  };
}

/** The sentence that follows an explanation that depends on the recording's guesses. */
export function guessCaveat({ guesses }: Recording): string {
  return `This explanation is a guess, because it assumes that ${guesses.join(", and that ")}.`;
}

/** Whether `other` states everything that `finding` presents as a fact. */
function confirms(other: RuleFinding, finding: RuleFinding): boolean {
  const factsOf = ({ title, proof, steps }: RuleFinding) => [title, proof, ...steps.map((step) => step?.text)].join();
  const claimsKind = finding.kind !== "unknown" && finding.evidence === undefined;
  if (claimsKind && (other.kind !== finding.kind || other.evidence !== undefined)) return false;
  return factsOf(other) === factsOf(finding);
}
