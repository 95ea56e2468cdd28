// The claims of the narration's main lines, and of the notable moments of a run.
import assert from "node:assert/strict";
import { assertDuration, assertSameNames, type Claim, type Context, namesIn } from "./claims.ts";
import { assertCommitted } from "./entry-claims.ts";
import type { NodeState } from "./facts.ts";

/** Asserts that a node changed its role at the step, and returns the states after and before the change. */
function changeOf({ facts, step }: Context, id: string, role: NodeState["role"]): readonly [NodeState, NodeState] {
  const after = facts.states.find((state) => state.id === id && state.at === step.at && state.event >= step.event);
  assert.ok(after?.role === role, `it did not become ${role} then`);
  return [after, facts.state(id, after.event - 1)];
}

/** The message that was sent at the step. */
function sentAt({ facts, step }: Context, type: string): { readonly term: number; readonly to: string } {
  const message = facts.sends.find(({ event }) => event === step.event)?.message;
  assert.ok(message?.type === type && "term" in message, `no ${type} was sent then`);
  return message;
}

/** The nodes that cannot reach a quorum after the step's change of the network. */
function cutOffAt({ facts, step }: Context, nodes: readonly string[]): readonly string[] {
  return nodes.filter((id) => facts.isCutOff(id, facts.membershipAfter(step.event), step.at, step.event + 1));
}

export const PARTITION_CLAIMS: readonly Claim[] = [
  [
    /^(?:a partition: )?(.+) (?:is|are) cut off$/,
    (context, list) => assertSameNames(namesIn(list), cutOffAt(context, namesIn(list))),
  ],
  [
    /no member reaches a majority$/,
    (context) => {
      const nodes = context.facts.statesAfter(context.step.event).map(({ id }) => id);
      assertSameNames(nodes, cutOffAt(context, nodes));
    },
  ],
  [
    /links are cut|loses its link|no longer hear/,
    ({ facts, step }) => assert.ok(facts.cuts.some(({ at, links }) => at === step.at && links.length > 0)),
  ],
];

export const NARRATION_CLAIMS: readonly Claim[] = [
  [
    /^(\w+) (wins the election for|starts an election in) term (\d+)$/,
    (context, id, verb, term) => {
      const [after, before] = changeOf(context, id, verb.startsWith("wins") ? "leader" : "candidate");
      assert.ok(after.term === Number(term) && before.role !== after.role);
    },
  ],
  [/^(\w+) starts a pre-vote$/, (context, id) => void changeOf(context, id, "pre-candidate")],
  [
    /^(\w+) (?:steps down|loses contact with the majority)$/,
    (context, id) => assert.equal(changeOf(context, id, "follower")[1].role, "leader"),
  ],
  [/^(\w+) crashes$/, (context, id) => void changeOf(context, id, "down")],
  [/^(\w+) restarts$/, (context, id) => assert.equal(changeOf(context, id, "follower")[0].input, "start")],
  [
    /^(\w+) is paused$/,
    ({ facts, step }, member) =>
      assert.ok(facts.pauses.some(({ id, from, to }) => id === member && from <= step.at && step.at <= to)),
  ],
  [
    /^(\w+) resumes$/,
    ({ facts, step }, member) =>
      assert.ok(
        facts.pauses.some(({ id, to }) => id === member && to === step.at) &&
          facts.state(member, step.event).role !== "down",
        "no pause ended then",
      ),
  ],
  [
    /^(\w+) times out waiting for (?:a leader|a heartbeat from (\w+))$/,
    ({ facts, step }, member, leader) => {
      assert.ok(facts.timeouts.some(({ id, at }) => id === member && at === step.at));
      assert.equal(facts.state(member, step.event - 1).leader ?? "", leader);
    },
  ],
  [
    /^(.+) votes? for (\w+)$/,
    (context, list, id) => {
      const { term } = sentAt(context, "RequestVoteResponse");
      const granted = context.facts.grants("RequestVoteResponse", { id, term, event: Number.POSITIVE_INFINITY });
      for (const name of namesIn(list)) assert.ok(granted.includes(name), `${name} did not vote for it`);
    },
  ],
  [
    /^\w+ asks (.+) for their votes$/,
    (context, list) => assert.ok(namesIn(list).includes(sentAt(context, "RequestVote").to)),
  ],
  [/^\w+ hands leadership to (\w+)$/, (context, to) => assert.equal(sentAt(context, "TimeoutNow").to, to)],
  [
    /^(\w+) appends .+$/,
    ({ facts, step }, leader) =>
      assert.ok(
        [...facts.entries.values()].some(({ id, at }) => id === leader && at === step.at),
        "it created no entry then",
      ),
  ],
  [
    /^.+ commits?: (.+) ha(?:s|ve) (?:it|them)$/,
    (context, list) => {
      const last = context.facts.commits.findLast(({ event }) => event === context.step.event);
      assert.ok(last, "nothing committed then");
      assertCommitted(context, last, list);
    },
  ],
  [
    /^all links work again$/,
    ({ facts, step }) => assert.ok(facts.cuts.some(({ at, links }) => at === step.at && links.length === 0)),
  ],
  ...PARTITION_CLAIMS,
];

/** The running leaders at a time, after all of its events. */
function leadersAt({ facts }: Context, at: number): readonly string[] {
  const event = facts.states.findLast((state) => state.at <= at)?.event ?? 0;
  return facts
    .statesAfter(event)
    .filter(({ id, role }) => role === "leader" && facts.pauseOf(id, at) === undefined)
    .map(({ id, term }) => `${id} in term ${term}`);
}

/** The first time after the step at which the running leaders change, or else the end of the run. */
function nextChangeOfLeaders(context: Context): number {
  const { facts, step, asked } = context;
  const times = [
    ...facts.victories.flatMap((victory) => [victory.at, facts.endOf(victory, asked.event)?.at ?? asked.at]),
    ...facts.pauses.flatMap(({ from, to }) => [from, to]),
  ];
  const later = times.filter((at) => at > step.at && at <= asked.at).toSorted((one, other) => one - other);
  const now = leadersAt(context, step.at).join();
  return later.find((at) => leadersAt(context, at).join() !== now) ?? asked.at;
}

export const NOTABLE_CLAIMS: readonly Claim[] = [
  [
    /^No leader for (.+?), (?:until the end|then (\w+) leads term (\d+))$/,
    (context, duration, leader, term) => {
      const next = leadersAt(context, nextChangeOfLeaders(context));
      assertSameNames(leader === "" ? [] : [`${leader} in term ${term}`], next.slice(0, 1));
      assertSameNames([], leadersAt(context, context.step.at));
      assertDuration(duration, { from: context.step.at, to: nextChangeOfLeaders(context) });
    },
  ],
  [
    /^\w+ leaders for (.+?): (.+)$/,
    (context, duration, list) => {
      assertSameNames(namesIn(list), leadersAt(context, context.step.at));
      assertDuration(duration, { from: context.step.at, to: nextChangeOfLeaders(context) });
    },
  ],
  [
    /^Slowest response: (.+?) for .+$/,
    ({ facts, step }, duration) => {
      const operation = [...facts.operations.values()].find(({ event }) => event === step.event);
      assertDuration(duration, { from: step.at, to: operation?.returned?.at ?? 0 });
    },
  ],
];
