// The claims of a headline, which describes the cluster at one moment.
import assert from "node:assert/strict";
import { assertDuration, assertSameNames, type Claim, type Context, isQuorum, namesIn, shown } from "./claims.ts";
import { checkCopies, leaderAt } from "./entry-claims.ts";
import { type EntryId, type NodeState, votersOf } from "./facts.ts";
import { LEADERSHIP_END, type OfLeadership } from "./role-claims.ts";

function requireLeader(context: Context, name?: string): NodeState {
  const leader = leaderAt(context);
  assert.ok(leader && leader.id === (name ?? leader.id), `the leader is ${leader?.id}`);
  return leader;
}

/** Asserts the number of running voters that the leader is connected to, and whether they are a quorum. */
function assertReach(
  context: Context,
  name: string,
  { count, total, canCommit }: { count: string; total: string; canCommit: boolean },
): void {
  const { facts, asked } = context;
  const { membership } = requireLeader(context, name);
  const voters = votersOf(membership);
  const reached = voters.filter((id) => facts.isRunning(id, asked) && facts.areConnected(name, id, asked.at));
  if (count === "")
    assert.deepEqual(
      reached.filter((id) => id !== name),
      [],
    );
  else assert.equal(`${count} of ${total}`, `${reached.length} of ${voters.length}`);
  assert.equal(isQuorum(reached, membership), canCommit, "they are a quorum, or are not");
}

/** Asserts that a condition of the network has held from the time `since` until now, and not before. */
function assertSince({ facts, asked }: Context, since: string, holds: (at: number) => boolean): void {
  const past = facts.cuts.filter(({ at }) => at <= asked.at);
  const first = past[past.findLastIndex(({ at }) => !holds(at)) + 1];
  assert.equal(since, first && shown(first.at), `that has been so since ${first?.at}`);
}

function firstUncommitted(context: Context): { readonly entry: EntryId; readonly member: string } {
  const { id, commitIndex } = requireLeader(context);
  const term = context.facts.logOf(id, context.asked.event)?.termAt(commitIndex + 1);
  assert.ok(term !== undefined, "all entries are committed");
  return { entry: { index: commitIndex + 1, term }, member: id };
}

function runningWithRole({ facts, asked }: Context, role: string): readonly string[] {
  return facts
    .statesAfter(asked.event)
    .filter((state) => state.role === role && facts.isRunning(state.id, asked))
    .map(({ id }) => id);
}

/** One claim per sentence. */
export const HEADLINE_CLAIMS: readonly Claim<OfLeadership>[] = [
  [
    /^(\w+) wins the election for term (\d+)$/,
    ({ facts, step }, leader, term) => {
      const victory = facts.victories.find((each) => each.term === Number(term));
      assert.deepEqual([victory?.id, victory?.at], [leader, step.at], "it did not win then");
    },
  ],
  [/^(\w+) leads\.$/, (context, leader) => void requireLeader(context, leader)],
  [
    /^(\w+) leads, and reaches all (\d+) members\.$/,
    (context, leader, total) => assertReach(context, leader, { count: total, total, canCommit: true }),
  ],
  [
    /^It reaches (\d+) of (\d+) members, so writes still commit\.$/,
    (context, count, total) => assertReach(context, requireLeader(context).id, { count, total, canCommit: true }),
  ],
  [
    /^(\w+) leads, but reaches (?:no other member|only (\d+) of (\d+) members): no write can commit\.$/,
    (context, leader, count, total) => assertReach(context, leader, { count, total, canCommit: false }),
  ],
  [
    /^\w+ leads, but .+ has waited for (.+) to commit\.$/,
    (context, duration) => {
      const { at = 0 } = context.facts.entry(firstUncommitted(context).entry) ?? {};
      assertDuration(duration, { from: at, to: context.asked.at });
    },
  ],
  [
    /^(\w+) still acts as the leader of term (\d+), and does not know of (\w+)\.$/,
    (context, old, term, leader) => {
      const state = context.facts.state(old, context.asked.event);
      assert.equal(`${state.role} ${state.term}`, `leader ${term}`);
      assert.ok(requireLeader(context, leader).term > state.term);
    },
  ],
  [
    /^(.+) (?:has|have) been cut off since ([\d.]+) s\.$/,
    (context, list, since) => {
      const { facts } = context;
      const { membership } = requireLeader(context);
      assertSince(context, since, (at) => namesIn(list).every((id) => facts.isCutOff(id, membership, at)));
    },
  ],
  [
    /^(\w+) has had no working link to (.+) since ([\d.]+) s\.$/,
    (context, leader, list, since) =>
      assertSince(context, since, (at) => namesIn(list).every((id) => !context.facts.areConnected(leader, id, at))),
  ],
  [
    /^The newest entry of (\w+), .+, never committed: \w+ has another one in its place\.$/,
    ({ facts, asked }, member) => {
      const log = facts.logOf(member, asked.event);
      assert.ok(log && facts.commits[log.lastIndex - 1]?.term !== log.lastTerm, "it committed");
    },
  ],
  [
    /^(.+) (?:is|are) (down|paused)\.$/,
    ({ facts, asked }, list, status) => {
      for (const id of namesIn(list)) {
        assert.ok(!facts.isRunning(id, asked), `${id} is running`);
        assert.equal(facts.pauseOf(id, asked.at) === undefined ? "down" : "paused", status);
      }
    },
  ],
  [
    /^.+ is on (\d.+ disks.*?)(, and commits when a majority has it|: a majority has it|)\.$/,
    (context, tally, rest) =>
      assert.equal(checkCopies(context, firstUncommitted(context), tally), !rest.includes("when")),
  ],
  [
    /^It is from term (\d+), so it commits with the first entry of term (\d+)\.$/,
    (context, from, term) =>
      assert.deepEqual([firstUncommitted(context).entry.term, requireLeader(context).term], [from, term].map(Number)),
  ],
  [
    /^(?:No leader|Writes wait until a new leader is elected)\.$/,
    (context) => assert.equal(leaderAt(context)?.id, undefined),
  ],
  [
    /^No leader: only (\d+) of (\d+) members are up, and (\d+) are needed to elect a leader\.$/,
    ({ facts, asked }, up, total, needed) => {
      // Members can disagree on the configuration. The count must hold for the one that the latest leader had.
      const { voters } = facts.membershipAfter(asked.event);
      const running = voters.filter((id) => facts.isRunning(id, asked));
      assert.deepEqual([up, total, needed].map(Number), [
        running.length,
        voters.length,
        Math.floor(voters.length / 2) + 1,
      ]);
    },
  ],
  [
    /^(.+) (?:compete for the votes|asks the others for their votes)\.$/,
    (context, list) => assertSameNames(namesIn(list), runningWithRole(context, "candidate")),
  ],
  [/^(\w+) starts a pre-vote\.$/, (context, id) => assert.ok(runningWithRole(context, "pre-candidate").includes(id))],
  [
    /^The first member whose election timer fires will ask for votes\.$/,
    (context) =>
      assert.deepEqual([...runningWithRole(context, "candidate"), ...runningWithRole(context, "pre-candidate")], []),
  ],
  LEADERSHIP_END,
];
