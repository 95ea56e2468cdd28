// The claims about a log entry: its creation, its copies and its commit.
import assert from "node:assert/strict";
import { assertSameNames, assertTally, type Claim, type Context, isQuorum, namesIn } from "./claims.ts";
import { type EntryId, type Facts, type NodeState, votersOf } from "./facts.ts";

export interface OfEntry {
  readonly entry: EntryId;
  /** The member in whose log the entry was selected. */
  readonly member: string;
}

/** The running leader with the highest term. */
export function leaderAt({ facts, asked }: Context): NodeState | undefined {
  const leaders = facts
    .statesAfter(asked.event)
    .filter(({ id, role }) => role === "leader" && facts.isRunning(id, asked));
  return leaders.toSorted((one, other) => one.term - other.term).at(-1);
}

/** The state of the leader that committed an entry, just before the commit. */
function committerOf(facts: Facts, { index }: EntryId): NodeState {
  const after = facts.states.find(({ commitIndex }) => commitIndex >= index);
  assert.ok(after, "it did not commit");
  return facts.state(after.id, after.event - 1);
}

/** Asserts that an entry committed at the step, and that the named members had it on disk and are a quorum. */
export function assertCommitted({ facts, step }: Context, entry: EntryId, list: string): void {
  const commit = facts.commits[entry.index - 1];
  assert.ok(commit?.term === entry.term && commit.at === step.at, "it did not commit then");
  for (const name of namesIn(list)) assert.ok(facts.isOnDisk(name, entry, commit.event), `${name} lacked it on disk`);
  assert.ok(isQuorum(namesIn(list), committerOf(facts, entry).membership), "the holders are not a quorum");
}

/** Asserts the number of voters with the entry on disk, and returns whether they are a quorum. */
export function checkCopies({ facts, asked }: Context, { entry, member }: OfEntry, tally: string): boolean {
  const { membership } = facts.state(member, asked.event);
  const holders = votersOf(membership).filter((id) => facts.isOnDisk(id, entry, asked.event));
  assertTally(tally, holders, membership);
  return isQuorum(holders, membership);
}

/** Checks an entry that waits for its commit. Returns the leader, if that has the entry. */
function checkWaiting(
  context: Context & OfEntry,
  tally: string,
  { hasQuorum }: { hasQuorum: boolean },
): NodeState | undefined {
  const { facts, entry, asked } = context;
  assert.ok(
    (facts.commits[entry.index - 1]?.event ?? Number.POSITIVE_INFINITY) > asked.event,
    "its index is committed",
  );
  assert.equal(checkCopies(context, context, tally), hasQuorum, "the copies are a quorum, or are not");
  const leader = leaderAt(context);
  return leader && facts.logOf(leader.id, asked.event)?.termAt(entry.index) === entry.term ? leader : undefined;
}

export const ENTRY_CLAIMS: readonly Claim<OfEntry>[] = [
  [
    /^(.+) had it on disk: (.+)$/,
    (context, list, tally) => {
      const { membership } = committerOf(context.facts, context.entry);
      assertCommitted(context, context.entry, list);
      assertSameNames(
        namesIn(list),
        votersOf(membership).filter((id) => namesIn(list).includes(id)),
      );
      assertTally(tally, namesIn(list), membership);
    },
  ],
  [
    /^another entry committed in its place: .+$/,
    ({ facts, entry, step }) => {
      const commit = facts.commits[entry.index - 1];
      assert.ok(commit?.at === step.at && commit.term !== entry.term, "no other entry committed then");
    },
  ],
  [
    /^it is on (.+), and (?:(\d+) (?:is|are)|a majority of each is) needed$/,
    (context, tally, needed) => {
      checkWaiting(context, tally, { hasQuorum: false });
      const { voters, votersOutgoing } = context.facts.state(context.member, context.asked.event).membership;
      assert.equal(needed, votersOutgoing.length > 0 ? "" : `${Math.floor(voters.length / 2) + 1}`);
    },
  ],
  [
    /^it is on (.+), but it is from term \d+: it commits with the first entry of term (\d+)$/,
    (context, tally, term) =>
      assert.equal(checkWaiting(context, tally, { hasQuorum: true })?.term, Number(term), "no such leader has it"),
  ],
  [
    /^it is on (.+): the leader commits it when the acknowledgements arrive$/,
    (context, tally) =>
      assert.equal(
        checkWaiting(context, tally, { hasQuorum: true })?.term,
        context.entry.term,
        "no such leader has it",
      ),
  ],
  [
    /^it is on (.+), but no current leader has it$/,
    (context, tally) => assert.equal(checkWaiting(context, tally, { hasQuorum: true })?.id, undefined),
  ],
  [
    /^(\w+), the leader of term (\d+), appended it(?:, while it reached (\d+ of \d+) members)?$/,
    ({ facts, entry, step }, leader, term, reach) => {
      assert.deepEqual([facts.entry(entry)?.id, facts.entry(entry)?.at, `${entry.term}`], [leader, step.at, term]);
      const voters = votersOf(facts.state(leader, step.event).membership);
      const reached = voters.filter((id) => facts.areConnected(leader, id, step.at, step.event));
      if (reach !== "") assert.equal(reach, `${reached.length} of ${voters.length}`);
    },
  ],
  [
    /^(\w+) sent the request$/,
    ({ facts, entry, step }, client) => {
      const operation = facts.operations.get(facts.entry(entry)?.operation ?? -1);
      assert.deepEqual([operation?.client, operation?.at], [client, step.at]);
    },
  ],
];
