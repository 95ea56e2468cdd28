// The claims about elections, the end of a leadership, and the other roles.
import assert from "node:assert/strict";
import { assertDuration, assertTally, type Claim, type Context, isQuorum, namesIn, shown } from "./claims.ts";
import { type Facts, type NodeState, votersOf } from "./facts.ts";

/** The state with which a node became a leader, a candidate or a pre-candidate. */
export interface OfElection {
  readonly election: NodeState;
}

/** The leadership that a sentence must be about, and the last event that it may use. */
export interface OfLeadership {
  readonly previous: NodeState | undefined;
  readonly until: number;
}

/** The term that a node leads, or asks for. */
function termOf({ role, term }: NodeState): number {
  return role === "pre-candidate" ? term + 1 : term;
}

/** The leadership with the highest term that began up to an event, and is older than `term`. */
export function latestLeadership(facts: Facts, until: number, term = Number.POSITIVE_INFINITY): OfLeadership {
  const earlier = facts.victories.filter((victory) => victory.event <= until && victory.term < term);
  return { previous: earlier.toSorted((one, other) => one.term - other.term).at(-1), until };
}

export function leadershipBefore(facts: Facts, election: NodeState): OfLeadership {
  return latestLeadership(facts, election.event, termOf(election));
}

export const LEADERSHIP_END: Claim<OfLeadership> = [
  /^(\w+), the leader of term (\d+), (?:was (cut off|paused) at ([\d.]+) s)?(?: and )?(?:(crashed|stepped down) at ([\d.]+) s)?(, because it had lost contact with the majority)?\.?$/,
  ({ facts, previous, until }, leader, term, fault, faultAt, ending, endedAt, reason) => {
    assert.ok(previous, "there was no leader");
    assert.equal(`${leader} ${term}`, `${previous.id} ${previous.term}`, `the previous leader is ${previous.id}`);
    const end = facts.endOf(previous, until);
    const actual = end === undefined ? " " : `${end.role === "down" ? "crashed" : "stepped down"} ${shown(end.at)}`;
    assert.equal(`${ending} ${endedAt}`, actual, `its end is "${actual}"`);
    if (reason !== "") assert.equal(end?.input, "tick", "it stepped down for another reason");
    if (fault === "") return;
    const last = Math.min(until, (end?.event ?? Number.POSITIVE_INFINITY) - 1);
    const to =
      fault === "paused" ? endOfPause(facts, previous, faultAt) : endOfCut(facts, facts.state(leader, last), faultAt);
    assert.ok(
      to >= previous.at && Number(faultAt) <= Number(shown(end?.at ?? to)),
      "the fault is outside its leadership",
    );
    const recovery = facts.commits.find(
      (commit) =>
        commit.term === previous.term &&
        facts.state(leader, Math.min(commit.event, last)).commitIndex >= commit.index &&
        (facts.entry(commit)?.at ?? 0) > to,
    );
    assert.equal(recovery, undefined, `it recovered, and committed entry ${recovery?.index}`);
  },
];

function endOfPause({ pauses }: Facts, leader: NodeState, since: string): number {
  const pause = pauses.findLast(({ id, from }) => id === leader.id && shown(from) === since);
  assert.ok(pause, "no pause began then");
  return pause.to;
}

function endOfCut(facts: Facts, { id, membership }: NodeState, since: string): number {
  const isCutOff = (at: number) => facts.isCutOff(id, membership, at);
  const cut = facts.cuts.find(({ at }) => shown(at) === since && isCutOff(at));
  assert.ok(cut, "it was not cut off then");
  assert.ok(!isCutOff(cut.at - 0.0005), "it was cut off earlier");
  return facts.cuts.find(({ at }) => at > cut.at && !isCutOff(at))?.at ?? Number.POSITIVE_INFINITY;
}

/** The node's states from the start of its election to the state that is explained. */
function campaignOf({ facts, election }: Context & OfElection): readonly NodeState[] {
  const own = facts.states.filter(({ id, event }) => id === election.id && event <= election.event);
  return own.slice(own.findLastIndex((state) => state.role === "follower" || termOf(state) !== termOf(election)) + 1);
}

/** Asserts that the last thing that started the election was this input. */
function assertStartedBy(context: Context & OfElection, type: string): NodeState {
  const [start] = campaignOf(context);
  assert.ok(start);
  const actual = typeof start.input === "string" ? start.input : start.input.type;
  assert.equal(actual, type, `the election began with ${actual}`);
  return start;
}

export const ELECTION_CLAIMS: readonly Claim<OfElection & OfLeadership>[] = [
  [
    /^(.+) voted for it: (.+?)(, including its own)?$/,
    ({ facts, election }, list, tally, own) => {
      const { id, membership } = election;
      const granted = facts.grants("RequestVoteResponse", election);
      for (const name of namesIn(list)) assert.ok(granted.includes(name), `${name} did not vote for it`);
      const voters = [...namesIn(list), ...(own === "" ? [] : [id])];
      for (const name of voters) assert.ok(votersOf(membership).includes(name), `${name} is not a voter`);
      assert.ok(isQuorum(voters, membership), "the voters are not a quorum");
      assertTally(tally, voters, membership);
    },
  ],
  [/^it is the only voter$/, ({ election }) => assert.deepEqual(votersOf(election.membership), [election.id])],
  [
    /^(.+) granted its pre-vote request$/,
    ({ facts, election }, list) => {
      const granted = facts.grants("PreVoteResponse", { ...election, term: termOf(election) });
      for (const name of namesIn(list)) assert.ok(granted.includes(name), `${name} granted no pre-vote for this term`);
      const isEnough = isQuorum([election.id, ...namesIn(list)], election.membership);
      assert.ok(isEnough || election.role === "pre-candidate", "the pre-voters are not a quorum");
    },
  ],
  [
    /^(\w+) handed leadership to it$/,
    (context, from) => {
      const { input } = assertStartedBy(context, "TimeoutNow");
      assert.equal(typeof input === "string" ? input : input.from, from);
    },
  ],
  [/^the run made it start an election$/, (context) => void assertStartedBy(context, "campaign")],
  [
    /^it was told that (\w+) had died$/,
    ({ facts, election: { id }, step }, dead) => {
      const notice = facts.states.find((state) => state.id === id && state.at === step.at && state.input === "death");
      assert.ok(notice, "it did not act on such a notice");
      assert.equal(facts.state(id, notice.event - 1).leader, dead);
    },
  ],
  [
    /^its election timer fired(?:: it had heard nothing from (\w+) for (.+))?$/,
    (context, leader, duration) => {
      const { facts, election, step } = context;
      const timeout = facts.timeouts.findLast(({ id, event }) => id === election.id && event <= election.event);
      assert.ok(timeout && timeout.at === step.at, "that was not its last timeout");
      assert.ok(timeout.event >= (campaignOf(context)[0]?.event ?? 0), "that timeout did not start this election");
      if (leader === "") return;
      const heard = facts.arrivals.findLast(
        ({ event, from, message }) => event < timeout.event && from === leader && message.to === election.id,
      );
      assert.ok(heard, "it never heard from that member");
      assert.match(
        heard.message.type,
        /^(AppendEntries|InstallSnapshot|StoreChunk)$/,
        "it last heard that member as a non-leader",
      );
      assert.equal(facts.pauseOf(election.id, heard.at), undefined, "it handled that message later");
      assertDuration(duration, { from: heard.at, to: step.at });
    },
  ],
  [/^(?:there was|the trace shows) no leader before$/, ({ previous }) => assert.equal(previous?.id, undefined)],
  LEADERSHIP_END,
];

/** The steps of a victory, joined. They must not become true by leaving out the voters or the previous leader. */
export const VICTORY_IS_COMPLETE: Claim<OfLeadership> = [
  /^(.*(?:voted for it|the only voter).*)$/,
  ({ facts, previous, until }, steps) => {
    if (previous === undefined || facts.endOf(previous, until) === undefined) return;
    assert.match(steps, /, the leader of term \d+, |handed leadership/, "the previous leader is missing");
  },
];

/** The member that a question is about. */
interface OfMember {
  readonly member: string;
}

/** The member's state at the step, and its state before. */
function changeAt({ facts, member, step }: Context & OfMember): readonly [after: NodeState, before: NodeState] {
  const after = facts.state(member, step.event);
  assert.equal(after.at, step.at, "its state did not change then");
  return [after, facts.state(member, after.event - 1)];
}

function assertLearnedTerm(context: Context & OfMember, term: string, from = ""): NodeState {
  const [after, before] = changeAt(context);
  assert.ok(after.term === Number(term) && before.term < after.term, "it did not enter that term then");
  if (from !== "") assert.equal(typeof after.input === "string" ? after.input : after.input.from, from);
  return after;
}

export const FOLLOWS: Claim<OfMember> = [
  /^it heard from (\w+), the leader of term (\d+)$/,
  (context, leader, term) => {
    const { facts, member, asked } = context;
    for (const state of [changeAt(context)[0], facts.state(member, asked.event)])
      assert.equal(`${state.leader} ${state.term}`, `${leader} ${term}`, `it follows the leader of term ${state.term}`);
  },
];

export const MEMBER_CLAIMS: readonly Claim<OfMember & OfLeadership>[] = [
  [/^the run killed \w+/, (context) => assert.equal(changeAt(context)[0].role, "down")],
  [
    /^the run paused \w+$/,
    ({ facts, member, step, asked }) => assert.equal(facts.pauseOf(member, asked.at)?.from, step.at),
  ],
  [
    /^it lost contact with the majority, and stepped down$/,
    (context) => {
      const [after, before] = changeAt(context);
      assert.deepEqual([before.role, after.role, after.input], ["leader", "follower", "tick"]);
    },
  ],
  [/^it heard of term (\d+), and stepped down$/, (context, term) => void assertLearnedTerm(context, term)],
  [
    /^it stepped down(, because it is no longer a voter)?$/,
    (context, reason) => {
      const [after, before] = changeAt(context);
      assert.deepEqual([before.role, after.role], ["leader", "follower"]);
      assert.equal(reason === "", after.membership.voters.includes(after.id));
    },
  ],
  [
    /^it started, and members start as followers$/,
    ({ facts, member, step }) => assert.equal(facts.state(member, step.event).input, "start"),
  ],
  [
    /^it asked for votes, and did not get enough$/,
    (context) => assert.match(changeAt(context)[1].role, /candidate/, "it had not asked"),
  ],
  [
    /^it was told that (\w+) had died$/,
    (context, dead) => {
      const [after, before] = changeAt(context);
      assert.deepEqual([after.input, before.leader], ["death", dead]);
    },
  ],
  [
    /^it entered term (\d+), and has not heard from a leader in that term$/,
    (context, term) => void assertLearnedTerm(context, term),
  ],
  [/^it heard of term (\d+) from (\w+)$/, (context, term, from) => void assertLearnedTerm(context, term, from)],
  [
    /^(\w+) asked for its vote in term (\d+)$/,
    (context, from, term) => {
      const { input } = assertLearnedTerm(context, term, from);
      assert.equal(typeof input === "string" ? input : input.type, "RequestVote");
    },
  ],
  [
    /^(\w+) leads term (\d+)(, and \w+ has not heard from it since)?$/,
    ({ facts, member, step, asked }, leader, term, silence) => {
      const { role, term: actual } = facts.state(leader, asked.event);
      assert.equal(`${role} ${actual}`, `leader ${term}`);
      assert.equal(facts.victories.find((victory) => victory.term === actual)?.at, step.at, "it won at another time");
      const heard = facts.arrivals.find(
        ({ event, from, message }) =>
          event > step.event && event <= asked.event && from === leader && message.to === member,
      );
      assert.ok(silence === "" || heard === undefined, `it heard from it at ${shown(heard?.at ?? 0)}`);
    },
  ],
  [/^no leader has been elected yet$/, ({ previous }) => assert.equal(previous?.id, undefined)],
  LEADERSHIP_END,
];
