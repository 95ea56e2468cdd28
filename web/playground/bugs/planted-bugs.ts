// Well-known Raft bugs that the playground can inject. The production sources don't contain them: scripts/build-site.ts
// patches them into the worker's bundle, and fails if a patch doesn't apply.

/** A patch of the source that is inactive until its bug is switched on. */
interface SourcePatch {
  /** Relative to the project's root. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

interface PlantedBug {
  readonly name: string;
  /** The description shown on the page. */
  readonly title: string;
  /** The section of the paper that forbids it. */
  readonly rule: string;
  readonly switches: readonly SourcePatch[];
}

/** The expression with which patched code tests whether a bug is switched on. */
const isOn = (name: string) => `(globalThis.plantedBug === "${name}")`;

/** The node's own assertion is disabled too, so that the simulator has to detect the bug. */
const oneVoteAsserted = {
  file: "src/raft/invariants.ts",
  find: 'assert(before.votedFor === undefined || voting.votedFor === before.votedFor, "one vote a term (§5.2)");',
  replace: `assert(globalThis.plantedBug || before.votedFor === undefined || voting.votedFor === before.votedFor, "one vote a term (§5.2)");`,
};

/**
 * With a bug enabled, invariant violations are reported instead of thrown, so that the run continues until the
 * user-visible failure occurs.
 */
const toleratedRules: readonly SourcePatch[] = [
  {
    file: "src/lab/simulator/invariants/ground-truth.ts",
    find: 'throw new RuleBroken("ghost", rule, detail);',
    replace: `const error = new RuleBroken("ghost", rule, detail); if (globalThis.plantedBug) return globalThis.tolerate(error); throw error;`,
  },
  {
    file: "src/lab/simulator/core/state-machine-rules.ts",
    find: "else if (entry.stateHash !== stateHash) {",
    replace: "else if (!globalThis.plantedBug && entry.stateHash !== stateHash) {",
  },
  {
    // Let a node continue after it warns about a second leader in its term.
    file: "src/lab/simulator/core/core-replica.ts",
    find: "throw new AssertionError(line);",
    replace: "if (!globalThis.plantedBug) throw new AssertionError(line);",
  },
];

/** Switches a bug on, or all of them off. Has an effect only on modules that were loaded with `switches`. */
export function switchOn(bug: string | undefined, tolerate?: (error: Error) => void): void {
  Object.assign(globalThis, { plantedBug: bug, tolerate });
}

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "two-votes",
    title: "Vote twice in a term",
    rule: "Raft §5.2",
    switches: [
      {
        file: "src/raft/handlers/election-messages.ts",
        find: "const canVote = voting.votedFor === undefined || voting.votedFor === message.from;",
        replace: `const canVote = (${isOn("two-votes")} && node.role === "follower") || voting.votedFor === undefined || voting.votedFor === message.from;`,
      },
      oneVoteAsserted,
    ],
  },
  {
    name: "older-terms",
    title: "Commit an entry of an older term by counting copies",
    rule: "Raft §5.4.2",
    switches: [
      {
        file: "src/raft/commit.ts",
        find: "if (log.termAt(quorumMatch) !== voting.currentTerm) return false;",
        replace: `if (!${isOn("older-terms")} && log.termAt(quorumMatch) !== voting.currentTerm) return false;`,
      },
    ],
  },
  {
    name: "forgotten-vote",
    title: "Forget the vote after a restart",
    rule: "Raft §5.2, Figure 2",
    switches: [
      {
        file: "src/raft/raft.ts",
        find: "\n      votedFor: hardState?.votedFor,",
        replace: `\n      votedFor: ${isOn("forgotten-vote")} ? undefined : hardState?.votedFor,`,
      },
    ],
  },
  {
    name: "lonely-reads",
    title: "Read without asking a majority",
    rule: "Raft §8",
    switches: [
      {
        file: "src/raft/read-index.ts",
        find: "const confirmed = hasLease(raft)",
        replace: `const confirmed = ${isOn("lonely-reads")} || hasLease(raft)`,
      },
    ],
  },
];

export function plantedBugNamed(name: string | undefined): PlantedBug | undefined {
  return plantedBugs.find((bug) => bug.name === name);
}

/** All patches of the source. */
export const switches: readonly SourcePatch[] = [...toleratedRules, ...plantedBugs.flatMap((bug) => bug.switches)];
