// Operator mutants of src/raft without an observable effect, each with the reason. No test can kill them, so they are
// counted separately. `npm run mutate:raft -- --equivalents` checks that they leave the trace hashes unchanged.

/** A mutant that behaves like the original. */
export interface EquivalentMutant {
  /** Relative to src/raft. */
  readonly file: string;
  /** The text of the mutated line, without its indentation. */
  readonly line: string;
  /** Selects one of several matching places, counted from 1. */
  readonly occurrence?: number;
  readonly was: string;
  readonly becomes: string;
  readonly why: string;
}

const skipped = (condition: string) => `false && (${condition})`;

const NO_NEWS =
  "a quorum that is not beyond the commit index commits nothing again, and who asks does nothing more then";
const COMPLETE =
  "what is committed here stands in every later leader's log (Leader Completeness), so the case does not come";
const CALLER = "only a leader comes here, the caller has looked";

/** The fields that identify a mutant in the list. */
export interface Described {
  readonly file: string;
  readonly line: number;
  readonly was: string;
  readonly becomes: string;
}

/**
 * Separates the listed equivalent mutants of one file from the others. `text` is the file's content, and `file` is
 * relative to src/raft. Throws if an entry of the list matches no mutant.
 */
export function splitEquivalents<Mutant extends Omit<Described, "file">>(
  mutants: readonly Mutant[],
  { file, text }: { readonly file: string; readonly text: string },
): { readonly rest: readonly Mutant[]; readonly equivalent: readonly (Mutant & { readonly why: string })[] } {
  const lines = text.split("\n").map((line) => line.trim());
  const reasons = new Map<Mutant, string>();
  for (const { line, was, becomes, occurrence, why } of equivalentMutants.filter((entry) => entry.file === file)) {
    const found = mutants.filter((one) => {
      return one.was === was && one.becomes === becomes && lines[one.line - 1] === line;
    });
    const mutant = found[(occurrence ?? 1) - 1];
    if (mutant === undefined || (occurrence === undefined && found.length > 1)) {
      throw new Error(`${file} has ${found.length} mutants that make of "${was}" in the line ${line}: ${becomes}`);
    }
    reasons.set(mutant, why);
  }
  return {
    rest: mutants.filter((mutant) => !reasons.has(mutant)),
    equivalent: [...reasons].map(([mutant, why]) => ({ ...mutant, why })),
  };
}

/** In the order of files and lines. */
export const equivalentMutants: readonly EquivalentMutant[] = [
  {
    file: "commit.ts",
    line: "if (quorumMatch <= stateMachine.commitIndex) return false;",
    was: "quorumMatch <= stateMachine.commitIndex",
    becomes: skipped("quorumMatch <= stateMachine.commitIndex"),
    why: NO_NEWS,
  },
  {
    file: "commit.ts",
    line: "if (quorumMatch <= stateMachine.commitIndex) return false;",
    was: "<=",
    becomes: "<",
    why: NO_NEWS,
  },
  {
    file: "commit.ts",
    line: "if (quorumMatch <= stateMachine.commitIndex) return false;",
    was: "false",
    becomes: "true",
    why: "the only caller that asks then looks for reads to answer, of which there are none that were not answered before",
  },
  {
    file: "commit.ts",
    line: "if (log.termAt(quorumMatch) !== voting.currentTerm) return false;",
    was: "false",
    becomes: "true",
    why: "likewise: without a commit in this term no read is answered",
  },
  {
    file: "handlers/append-entries-messages.ts",
    line: "const logsMatch = message.prevLogIndex < commitIndex || log.termAt(message.prevLogIndex) === message.prevLogTerm;",
    was: "<",
    becomes: "<=",
    why: `${COMPLETE}: the term at the commit index is the same`,
  },
  {
    file: "handlers/append-entries-messages.ts",
    line: "const firstNew = entries.find((entry) => entry.index > commitIndex && log.termAt(entry.index) !== entry.term);",
    was: ">",
    becomes: ">=",
    why: `${COMPLETE}: the entry at the commit index never differs`,
  },
  {
    file: "handlers/append-entries-messages.ts",
    line: "const agreement = log.lastPossibleAgreement({ index: Math.min(index, rejectedIndex - 1), term });",
    was: " - 1",
    becomes: "",
    why: "the follower's term at a refused index is smaller than the leader's there, so the search goes down at least one step",
  },
  {
    file: "handlers/install-snapshot-messages.ts",
    line: "if (message.offset === incoming.offset && message.chunk.byteLength > 0) {",
    was: ">",
    becomes: ">=",
    why: "an empty chunk more in the list is no byte more in the snapshot",
  },
  ...[
    ["hasAdvanced", skipped("hasAdvanced")],
    ["hasAdvanced", "!(hasAdvanced)"],
    ["advanceCommit(raft);", ";"],
  ].map(([was = "", becomes = ""]) => ({
    file: "handlers/install-snapshot-messages.ts",
    line: "if (hasAdvanced) advanceCommit(raft);",
    was,
    becomes,
    why: "a snapshot, and what its receiver has committed, ends before the first entry of the term that is not committed yet",
  })),
  {
    file: "log.ts",
    line: "if (bytesMax === undefined) return entries;",
    was: "bytesMax === undefined",
    becomes: skipped("bytesMax === undefined"),
    why: "no number is larger than undefined, so nothing is cut; only time is lost",
  },
  {
    file: "log.ts",
    line: "if (index > this.#durableIndex && this.termAt(index) === term) this.#durableIndex = index;",
    was: ">",
    becomes: ">=",
    why: "the index becomes what it is",
  },
  {
    file: "log.ts",
    line: "while (at > 0 && (this.termAt(at) ?? 0) > term) at--;",
    occurrence: 1,
    was: ">",
    becomes: ">=",
    why: "at 0 the term is 0, which is not larger than any",
  },
  {
    file: "log.ts",
    line: "return first === undefined || through === undefined ? 0 : through - entryBytes(first);",
    was: "||",
    becomes: "&&",
    why: "both lists have the same length",
  },
  {
    file: "membership-history.ts",
    line: "while (this.#steps.length > 1 && this.currentIndex >= index) this.#steps.pop();",
    was: ">",
    becomes: ">=",
    why: "the base is never truncated: both forms end in an assertion",
  },
  {
    file: "membership-history.ts",
    line: "this.#steps = [{ index, membership: base }, ...this.#steps.filter((step) => step.index > index)];",
    was: ">",
    becomes: ">=",
    why: "the step that stays has the index and the membership of the base before it",
  },
  {
    file: "quorum.ts",
    line: "if (value <= highest) continue;",
    was: "<=",
    becomes: "<",
    why: "counting for the same value again finds the same",
  },
  {
    file: "raft-node.ts",
    line: "#flushed = false;",
    was: "false",
    becomes: "true",
    why: "at the beginning there is no leader, so there is nothing to send or to answer",
  },
  {
    file: "compaction.ts",
    line: "memberships.compactTo(upTo);",
    was: "memberships.compactTo(upTo);",
    becomes: ";",
    why: "no caller asks for what held before the log begins; memory",
  },
  {
    file: "read-index.ts",
    line: "if (leader === undefined) return;",
    was: "leader === undefined",
    becomes: skipped("leader === undefined"),
    why: CALLER,
  },
  {
    file: "read-index.ts",
    line: "if (leader === undefined || leader.pendingReads.length === 0) return;",
    was: "leader === undefined || leader.pendingReads.length === 0",
    becomes: skipped("leader === undefined || leader.pendingReads.length === 0"),
    why: "without a leader nothing is committed in its term, which the next line asks; without reads the loop ends at once",
  },
  {
    file: "replication.ts",
    line: "if (leader === undefined) return [];",
    was: "leader === undefined",
    becomes: skipped("leader === undefined"),
    why: CALLER,
  },
  {
    file: "replication.ts",
    line: "if (due.length === 0) return;",
    was: "due.length === 0",
    becomes: skipped("due.length === 0"),
    why: "if no follower is due, none is asked",
  },
  ...["if (leader === undefined) return;", "if (leader === undefined) return false;"].map((line) => ({
    file: "timers.ts",
    line,
    was: "leader === undefined",
    becomes: skipped("leader === undefined"),
    why: CALLER,
  })),
  {
    file: "timers.ts",
    line: "if (leader === undefined) return false;",
    was: "false",
    becomes: "true",
    why: CALLER,
  },
  {
    file: "transfer.ts",
    line: "if (leader === undefined) return;",
    was: "leader === undefined",
    becomes: skipped("leader === undefined"),
    why: CALLER,
  },
];
