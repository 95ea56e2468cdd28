// The claims of a violation's story. `asked` is the violation. The simulator's own report and the description of the
// broken rule are not derived from the trace, and are not checked.
import assert from "node:assert/strict";
import { assertDuration, type Claim, type Context, namesIn, shown } from "./claims.ts";
import { assertCommitted } from "./entry-claims.ts";
import { PARTITION_CLAIMS } from "./narration-claims.ts";

function victoryOf({ facts }: Context, id: string, term: string) {
  const victory = facts.states.find((each) => each.id === id && each.role === "leader" && each.term === Number(term));
  return victory ?? assert.fail(`${id} did not win term ${term}`);
}

export const STORY_CLAIMS: readonly Claim[] = [
  [
    /^(\w+) voted for (\w+) in term (\d+)$/,
    ({ facts, step }, voter, candidate, term) => {
      const state = facts.state(voter, step.event);
      assert.equal(state.term, Number(term), "it was in another term then");
      const later = facts.states.filter(({ id, event }) => id === voter && event > step.event);
      const isLatest = later.some(({ role }) => role === "down") || later.every((each) => each.term === state.term);
      assert.ok(isLatest, "the violation is in a later term");
      if (candidate === "itself") return assert.equal(state.role, "candidate");
      const isRequest = ({ message }: (typeof facts.arrivals)[number]) =>
        message.type === "RequestVote" &&
        `${message.from} ${message.to} ${message.term}` === `${candidate} ${voter} ${term}`;
      assert.ok(
        facts.arrivals.some((each) => each.at <= step.at && isRequest(each)),
        "it had no such request",
      );
    },
  ],
  [/^(\w+) crashed$/, ({ facts, step }, id) => assert.equal(facts.state(id, step.event).role, "down")],
  [
    /^(\w+) restarted$/,
    ({ facts, step }, id) =>
      assert.ok(facts.states.some((each) => each.id === id && each.at === step.at && each.input === "start")),
  ],
  [
    /^(\w+), the leader of term (\d+), appended .+ as entry (\d+)$/,
    ({ facts, step }, leader, term, index) => {
      const { id, at } = facts.entry({ index: Number(index), term: Number(term) }) ?? {};
      assert.deepEqual([id, at], [leader, step.at]);
    },
  ],
  [
    /^(\w+) won the election for term (\d+)(?: with the votes of (.+))?$/,
    (context, id, term, voters) => {
      const victory = victoryOf(context, id, term);
      assert.equal(victory.at, context.step.at);
      const granted = context.facts.grants("RequestVoteResponse", victory);
      for (const voter of namesIn(voters)) assert.ok(granted.includes(voter), `${voter} did not vote for it`);
    },
  ],
  [
    /^(\w+) committed it by counting its copies, though it led term (\d+) and the entry is from term \d+$/,
    ({ facts, asked }, id, term) => assert.equal(facts.state(id, asked.event).term, Number(term)),
  ],
  [
    /^(\w+) still acts as the leader of term (\d+)\.$/,
    ({ facts, asked }, id, term) => {
      const state = facts.state(id, asked.event);
      assert.equal(`${state.role} ${state.term}`, `leader ${term}`);
    },
  ],
  [
    /^(\w+) won term (\d+) at ([\d.]+) s, and (\w+) does not know\.$/,
    (context, id, term, at, old) => {
      assert.equal(shown(victoryOf(context, id, term).at), at);
      assert.ok(context.facts.state(old, context.asked.event).term < Number(term), "it knows");
    },
  ],
  [
    /^\w+ answered a read (.+) after (\w+) had replaced it as the leader$/,
    ({ facts, asked }, duration, successor) => {
      const victory = facts.victories.findLast(({ id }) => id === successor) ?? assert.fail("it never led");
      assertDuration(duration, { from: victory.at, to: asked.at });
    },
  ],
  [
    /^\w+ (?:returned an old value of \S+|answered a read from an old state), (.+?) after .+ had committed$/,
    ({ facts, asked }, duration) => {
      const delays = facts.commits.map(({ at }) => (Number(shown(asked.at)) - Number(shown(at))) * 1000);
      const ms = Number.parseFloat(duration) * (duration.endsWith(" ms") ? 1 : 1000);
      assert.ok(
        delays.some((delay) => Math.round(delay) === Math.round(ms)),
        "nothing committed then",
      );
    },
  ],
  [
    /^.+ committed on (.+)$/,
    (context, list) => {
      const commit = context.facts.commits.findLast(({ event }) => event === context.step.event);
      assertCommitted(context, commit ?? assert.fail("nothing committed then"), list);
    },
  ],
  [
    /^(\w+) answered from its own store, without asking a majority whether it still leads$/,
    ({ facts, asked }, id) => assert.equal(facts.state(id, asked.event).role, "leader"),
  ],
  [
    /^(\w+) handed leadership to (\w+)$/,
    ({ facts }, from, to) =>
      assert.ok(
        facts.sends.some(({ message }) => message.type === "TimeoutNow" && message.from === from && message.to === to),
      ),
  ],
  ...PARTITION_CLAIMS,
];
