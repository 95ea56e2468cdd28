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

const NOTHING_TO_COMMIT =
  "a quorum index at or below the commit index commits nothing new, so the caller has nothing more to do";
const COMPLETE = "committed entries are in every later leader's log (Leader Completeness), so this case cannot occur";
const CALLER = "the caller has already checked that the node is the leader";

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
      throw new Error(`${file} has ${found.length} mutants that change "${was}" to "${becomes}" in the line ${line}`);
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
    why: NOTHING_TO_COMMIT,
  },
  {
    file: "commit.ts",
    line: "if (quorumMatch <= stateMachine.commitIndex) return false;",
    was: "<=",
    becomes: "<",
    why: NOTHING_TO_COMMIT,
  },
  {
    file: "commit.ts",
    line: "if (quorumMatch <= stateMachine.commitIndex) return false;",
    was: "false",
    becomes: "true",
    why: "the only caller that uses the result then looks for reads to serve, and finds no new ones",
  },
  {
    file: "commit.ts",
    line: "if (log.termAt(quorumMatch) !== voting.currentTerm) return false;",
    was: "false",
    becomes: "true",
    why: "no read is served until an entry of the current term is committed",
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
    line: "const agreement = lastPossibleAgreement(raft, { index: Math.min(index, rejectedIndex - 1), term });",
    was: " - 1",
    becomes: "",
    why: "at a rejected index the follower's term is lower than the leader's, so the search steps back anyway",
  },
  {
    file: "handlers/install-snapshot-messages.ts",
    line: "if (message.offset === incoming.offset && message.chunk.byteLength > 0) {",
    was: ">",
    becomes: ">=",
    why: "an additional empty chunk does not change the snapshot",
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
    why: "a snapshot and its receiver's commit index both precede the term's first uncommitted entry",
  })),
  {
    file: "log.ts",
    line: "if (bytesMax === undefined) return entries;",
    was: "bytesMax === undefined",
    becomes: skipped("bytesMax === undefined"),
    why: "no number is greater than undefined, so no entry is dropped; the code is only slower",
  },
  {
    file: "log.ts",
    line: "if (index > this.#durableIndex && this.termAt(index) === term) this.#durableIndex = index;",
    was: ">",
    becomes: ">=",
    why: "the index is assigned its current value",
  },
  {
    file: "log.ts",
    line: "while (at > 0 && (this.termAt(at) ?? 0) > term) at--;",
    occurrence: 1,
    was: ">",
    becomes: ">=",
    why: "the term at index 0 is 0, which is never greater than another term",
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
    why: "the additional step has the same index and membership as the base",
  },
  {
    file: "quorum.ts",
    line: "if (value <= highest) continue;",
    was: "<=",
    becomes: "<",
    why: "counting again for the same value gives the same result",
  },
  {
    file: "raft-node.ts",
    line: "#flushed = false;",
    was: "false",
    becomes: "true",
    why: "there is no leader at startup, so there are no messages or reads to flush",
  },
  {
    file: "compaction.ts",
    line: "memberships.compactTo(upTo);",
    was: "memberships.compactTo(upTo);",
    becomes: ";",
    why: "no caller requests a membership from before the start of the log, so only memory usage changes",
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
    why: "the next line returns on a node that is not the leader, and without reads the loop does nothing",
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
    why: "if no follower is due, no message is sent",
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
