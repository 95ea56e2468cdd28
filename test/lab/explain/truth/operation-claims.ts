// The claims about a client's operation: its attempts, its entries and its response.
import assert from "node:assert/strict";
import { assertDuration, type Claim, type Context } from "./claims.ts";
import { assertCommitted } from "./entry-claims.ts";
import { type EntryId, type Facts, type Operation, votersOf } from "./facts.ts";

interface OfOperation {
  readonly operation: Operation;
}

/** A retried operation can have several entries. */
function entriesOf({ facts, operation }: Context & OfOperation): readonly NonNullable<ReturnType<Facts["entry"]>>[] {
  return [...facts.entries.values()].filter((entry) => entry.operation === operation.id);
}

function isCommitted({ commits }: Facts, { index, term }: EntryId): boolean {
  return commits[index - 1]?.term === term;
}

/** The attempt that a step describes. */
function attemptAt({ operation, step }: Context & OfOperation, to: string): Operation["attempts"][number] {
  const attempt = operation.attempts.find(({ event }) => event === step.event);
  assert.ok(attempt?.to === to, "there was no such attempt");
  return attempt;
}

/** The responses that a member sent after the step's attempt, and that reached the client while it waited. */
function responsesTo(context: Context & OfOperation, member: string): Operation["responses"] {
  const { responses, returned } = context.operation;
  const { event: sent } = attemptAt(context, member);
  return responses.filter(
    ({ from, event, arrivedEvent }) =>
      from === member &&
      event > sent &&
      arrivedEvent !== undefined &&
      arrivedEvent <= (returned?.event ?? arrivedEvent),
  );
}

/** Asserts that no response arrived between the step's attempt and the next attempt at the same member. */
function assertUnanswered(context: Context & OfOperation, member: string): void {
  const { attempts } = context.operation;
  const number = attempts.indexOf(attemptAt(context, member)) + 1;
  const { event: next = Number.POSITIVE_INFINITY } = attempts.slice(number).find(({ to }) => to === member) ?? {};
  const response = responsesTo(context, member).find(
    ({ message, event }) => message.attempt === number && event < next,
  );
  assert.equal(response?.message.answer.type, undefined, "a response arrived");
}

export const OPERATION_CLAIMS: readonly Claim<OfOperation>[] = [
  [
    /^(\w+) sent the request$/,
    ({ operation, step }, client) => assert.deepEqual([client, step.at], [operation.client, operation.at]),
  ],
  [
    /^(\w+) answered, (.+) after the request$/,
    ({ operation, step }, member, duration) => {
      const { outcome } = operation.returned ?? {};
      const response = operation.responses.find(
        ({ message }) => outcome?.type === "answered" && message.answer === outcome.answer,
      );
      assert.deepEqual([member, step.at], [response?.from, response?.at], "the client accepted another response");
      assertDuration(duration, { from: operation.at, to: step.at });
    },
  ],
  [
    /^\w+ gave up after (.+)$/,
    ({ operation, step }, duration) => {
      assert.ok(operation.returned?.at === step.at && operation.returned.outcome.type !== "answered");
      assertDuration(duration, { from: operation.at, to: step.at });
    },
  ],
  [
    /^(\w+) became the leader$/,
    ({ facts, step }, leader) =>
      assert.ok(
        facts.victories.some(({ id, at }) => id === leader && at === step.at),
        "it did not win then",
      ),
  ],
  [
    /^the last write of that key had committed: .+$/,
    ({ facts, operation: { request, returned }, step }) => {
      const answer = returned?.outcome.type === "answered" ? returned.outcome.answer : undefined;
      assert.ok(answer?.type === "value", "the operation is not a read");
      const writes = facts.commits
        .filter(({ event }) => event === step.event)
        .flatMap((commit) => facts.operations.get(facts.entry(commit)?.operation ?? -1)?.request ?? [])
        .filter(({ key }) => key === request.key);
      const isSource = writes.some(({ kind, value }) =>
        kind === "delete" ? answer.value === undefined : value !== undefined && answer.value?.endsWith(value),
      );
      assert.ok(isSource, "the read did not return that write");
    },
  ],
  [
    /^.+ committed: (.+) had it on disk$/,
    (context, list) => {
      const entry = entriesOf(context).find((each) => isCommitted(context.facts, each));
      assert.ok(entry, "it did not commit");
      assertCommitted(context, entry, list);
    },
  ],
  [
    /^(\w+), the leader, appended it$/,
    (context, leader) => {
      const entry = entriesOf(context).find((each) => isCommitted(context.facts, each));
      assert.deepEqual([leader, context.step.at], [entry?.id, entry?.at]);
    },
  ],
  [
    /^it did commit, as entry (\d+)$/,
    (context, index) => {
      const entry = entriesOf(context).find((each) => isCommitted(context.facts, each));
      assert.deepEqual([entry?.index, context.facts.commits[Number(index) - 1]?.at], [Number(index), context.step.at]);
    },
  ],
  [
    /^it had no effect: another entry committed at index (\d+)$/,
    (context, index) => {
      const { facts } = context;
      assert.ok(entriesOf(context).some((entry) => entry.index === Number(index)));
      for (const entry of entriesOf(context))
        assert.ok(
          entry.index <= facts.commits.length && !isCommitted(facts, entry),
          `entry ${entry.index} was not replaced`,
        );
    },
  ],
  [
    /^(\w+) appended it as entry (\d+), which has not committed$/,
    (context, leader, index) => {
      const entries = entriesOf(context);
      assert.ok(entries.some((entry) => entry.id === leader && entry.index === Number(index)));
      assert.ok(!entries.some((entry) => isCommitted(context.facts, entry)), "it committed");
    },
  ],
  [/^it went to (\w+)$/, (context, to) => void attemptAt(context, to)],
  [/^it went to (\w+), which answered$/, (context, to) => assert.ok(responsesTo(context, to).length > 0)],
  [/^it went to (\w+), and the message was lost$/, (context, to) => assert.ok(attemptAt(context, to).isLost)],
  [
    /^it went to (\w+), which was down$/,
    (context, to) => {
      const { event } = attemptAt(context, to);
      const states = context.facts.states.filter(({ id }) => id === to);
      const since = states.findLastIndex((state) => state.event <= event);
      assert.ok(since < 0 || states.slice(since).some(({ role }) => role === "down"), "it was up");
      assertUnanswered(context, to);
    },
  ],
  [
    /^it went to (\w+), which crashed (?:at that very moment|(.+) later)$/,
    (context, to, duration) => {
      const { event, at } = attemptAt(context, to);
      const crash = context.facts.states.find(
        (state) => state.id === to && state.role === "down" && state.event > event,
      );
      assert.ok(crash, "it did not crash");
      assertDuration(duration || "0 ms", { from: at, to: crash.at });
      assertUnanswered(context, to);
    },
  ],
  [
    /^it went to (\w+), which (was not the leader and )?rejected it$/,
    (context, to, notLeader) => {
      const rejections = responsesTo(context, to).filter(({ message }) => message.answer.type === "refused");
      assert.ok(rejections.length > 0, "it did not reject it");
      const wasFollower = rejections.some(({ event }) => context.facts.state(to, event).role !== "leader");
      assert.ok(notLeader === "" || wasFollower, "it was the leader");
    },
  ],
  [
    /^it went to (\w+), which could not tell the outcome$/,
    (context, to) => assert.ok(responsesTo(context, to).some(({ message }) => message.answer.type === "indeterminate")),
  ],
  [
    /^it went to (\w+), which reached only (\d+ of \d+) members$/,
    (context, to, reach) => {
      const { facts, step } = context;
      const voters = votersOf(facts.state(to, step.event).membership);
      const reached = voters.filter((id) => facts.areConnected(to, id, step.at));
      assert.equal(reach, `${reached.length} of ${voters.length}`);
      assertUnanswered(context, to);
    },
  ],
  [/^it went to (\w+), and no response arrived in time$/, assertUnanswered],
];
