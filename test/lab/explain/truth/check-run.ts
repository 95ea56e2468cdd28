// Asks for the explanations of a run, as `trace why`, the viewer and the playground do, and checks every sentence.
import assert from "node:assert/strict";
import { Prng } from "../../../../src/base/index.ts";
import {
  headline,
  narrate,
  notableMoments,
  plainText,
  type Recording,
  story,
  why,
} from "../../../../src/lab/explain/index.ts";
import { findRule } from "../../../../src/lab/rules/index.ts";
import type { Scenario } from "../../../../src/lab/simulator/index.ts";
import { recordingOf } from "../recordings.ts";
import type { Claim, Context, Verdicts } from "./claims.ts";
import { ENTRY_CLAIMS, leaderAt } from "./entry-claims.ts";
import type { Facts, Moment, NodeState } from "./facts.ts";
import { HEADLINE_CLAIMS } from "./headline-claims.ts";
import { NARRATION_CLAIMS, NOTABLE_CLAIMS } from "./narration-claims.ts";
import { observe } from "./observed-world.ts";
import { OPERATION_CLAIMS } from "./operation-claims.ts";
import {
  ELECTION_CLAIMS,
  FOLLOWS,
  LEADERSHIP_END,
  latestLeadership,
  leadershipBefore,
  MEMBER_CLAIMS,
  VICTORY_IS_COMPLETE,
} from "./role-claims.ts";
import { STORY_CLAIMS } from "./story-claims.ts";

/** The sizes of the samples in each run. Every election is checked in addition. */
const MOMENTS = 30;
const OPERATIONS = 60;

interface Run {
  readonly recording: Recording;
  readonly facts: Facts;
  readonly verdicts: Verdicts;
}

/** Runs a scenario, and adds the verdicts on its explanations. */
export function checkRun(scenario: Scenario, verdicts: Verdicts): void {
  const { events, facts } = observe(scenario);
  const recording = recordingOf(events);
  const run = { recording, facts, verdicts };
  const prng = new Prng(`questions about ${scenario.seed}`);
  const sample = <Item>(items: readonly Item[], count: number): readonly Item[] => prng.shuffle(items).slice(0, count);
  const momentAt = (at: number): Moment => ({ event: recording.eventAt(at), at });

  for (const victory of facts.victories) checkRole(run, victory, victory.id);
  const changes = [...facts.states.map(({ at }) => at), ...facts.pauses.map(({ to }) => to)];
  const times = [
    ...facts.victories.map(({ at }) => at),
    ...sample(
      changes.filter((at) => at <= recording.endMs),
      MOMENTS,
    ),
    ...sample(facts.timeouts, MOMENTS).map(({ at }) => at),
    ...sample(events, MOMENTS).map(({ at }) => at),
  ];
  for (const asked of times.toSorted((one, other) => one - other).map(momentAt)) {
    checkHeadline(run, asked);
    const members = facts.statesAfter(asked.event).map(({ id }) => id);
    for (const member of members) checkRole(run, asked, member);
    checkLastEntry(run, asked, prng.pick(members));
  }

  for (const timeout of sample(facts.timeouts, MOMENTS)) checkRequestAfter(run, timeout);

  const end = momentAt(recording.endMs);
  for (const operation of sample([...facts.operations.values()], OPERATIONS)) {
    const { steps = [] } = why(recording, { kind: "operation", operation: operation.id }) ?? {};
    checkLines(run, steps, OPERATION_CLAIMS, { asked: operation, operation });
  }
  const lines = narrate(recording, { from: 1, to: end.event }).filter(({ isMinor }) => isMinor !== true);
  checkLines(run, lines, NARRATION_CLAIMS, { asked: end });
  checkLines(run, notableMoments(recording), NOTABLE_CLAIMS, { asked: end });
}

/** Runs a scenario that breaks a rule, and adds the verdicts on the story of the violation. */
export function checkViolation(scenario: Scenario, verdicts: Verdicts): void {
  const { events, facts } = observe(scenario);
  const recording = recordingOf(events);
  const { event, violation } = recording.violations[0] ?? assert.fail("no rule was broken");
  const { title, detail = [], steps } = story(recording) ?? assert.fail("the violation has no story");
  const asked = { event, at: violation.at };
  const { did, harm } = findRule(violation.rule)?.words ?? assert.fail(`${violation.rule} has no description`);
  const sentences = [title, detail].flatMap((phrase) => plainText(phrase).split(/(?<=\.) /));
  const lines = [...sentences.map((text) => ({ ...asked, text: [text] })), ...steps];
  const isDerived = (text: string) => text !== violation.detail && !text.endsWith(did) && !harm.includes(text);
  checkLines(
    { recording, facts, verdicts },
    lines.filter(({ text }) => isDerived(plainText(text))),
    STORY_CLAIMS,
    { asked },
  );
}

function checkLines<Subject>(
  { facts, verdicts }: Run,
  lines: ReturnType<typeof narrate>,
  claims: readonly Claim<Subject>[],
  subject: Pick<Context, "asked"> & NoInfer<Subject>,
): void {
  for (const step of lines) verdicts.check<Subject>(plainText(step.text), claims, { ...subject, facts, step });
}

function checkHeadline({ recording, facts, verdicts }: Run, asked: Moment): void {
  const { title, detail = [] } = headline(recording, asked.event);
  const context = { facts, asked, step: asked };
  const victory = facts.victories.find(({ term }) => term === leaderAt(context)?.term);
  const leadership = victory === undefined ? latestLeadership(facts, asked.event) : leadershipBefore(facts, victory);
  const sentences = [title, detail].flatMap((phrase) => plainText(phrase).split(/(?<=\.) /));
  for (const sentence of sentences)
    if (sentence !== "") verdicts.check(sentence, HEADLINE_CLAIMS, { ...context, ...leadership });
}

function checkRole(run: Run, asked: Moment, member: string): void {
  const { recording, facts, verdicts } = run;
  const { question = [], steps = [] } = why(recording, { kind: "role", replica: member, event: asked.event }) ?? {};
  const state = facts.state(member, asked.event);
  const isPaused = facts.pauseOf(member, asked.at) !== undefined && state.role !== "down" && asked !== state;
  const start = startOfRole(facts, state);
  const before = facts.states.findLast(({ id, event }) => id === member && event < start.event);
  const hasSteppedDown = state.role === "follower" && before?.role === "leader";
  const expected = questionAbout(state, { isPaused, hasSteppedDown });
  const context = { facts, asked, step: asked };
  verdicts.check(plainText(question), [[expected, () => undefined]], context);
  if (!expected.test(plainText(question))) return;

  const leads = state.role === "leader" || (state.role === "follower" && !hasSteppedDown && state.leader !== undefined);
  const election = leads
    ? facts.victories.find(({ term }) => term === state.term)
    : state.role.includes("candidate") && start;
  if (election && !isPaused) {
    const subject = { asked, member, election, ...leadershipBefore(facts, election) };
    checkLines<typeof subject>(run, steps, [FOLLOWS, ...ELECTION_CLAIMS], subject);
    const whole = steps.map(({ text }) => plainText(text)).join("; ");
    if (leads) verdicts.check(whole, [VICTORY_IS_COMPLETE], { ...context, ...subject });
  } else {
    const leadership = hasSteppedDown
      ? latestLeadership(facts, start.event, before.term + 1)
      : latestLeadership(facts, asked.event);
    checkLines(run, steps, MEMBER_CLAIMS, { asked, member, ...leadership });
  }
}

/** The state with which a node took its current role. */
function startOfRole({ states }: Facts, current: NodeState): NodeState {
  const own = states.filter(({ id, event }) => id === current.id && event <= current.event);
  return (
    own[
      own.findLastIndex(({ role, term }) => role !== current.role || (role === "candidate" && term !== current.term)) +
        1
    ] ?? current
  );
}

/** The question states the member's role, and so it is a claim too. */
function questionAbout(
  { role, leader }: NodeState,
  { isPaused, hasSteppedDown }: { isPaused: boolean; hasSteppedDown: boolean },
): RegExp {
  if (isPaused) return /^Why is \w+ paused\?$/;
  if (role === "down") return /^Why is \w+ down\?$/;
  if (role === "leader") return /^Why does \w+ lead\?$/;
  if (role !== "follower") return /^Why does \w+ ask for votes\?$/;
  if (hasSteppedDown) return /^Why does \w+ no longer lead\?$/;
  return leader === undefined ? /^Why does \w+ have no leader\?$/ : new RegExp(`^Why does \\w+ follow ${leader}\\?$`);
}

/** The causes of a message that a timeout triggered end with the fate of the previous leader. */
function checkRequestAfter(run: Run, timeout: Facts["timeouts"][number]): void {
  const { recording, facts } = run;
  const asked = facts.sends.find(({ from, event }) => from === timeout.id && event > timeout.event);
  if (asked?.at !== timeout.at) return;
  const { steps = [] } = why(recording, { kind: "event", event: asked.event }) ?? {};
  const endings = steps.filter(({ text }) => plainText(text).includes(", the leader of term"));
  const { term } = facts.state(timeout.id, timeout.event - 1);
  checkLines(run, endings, [LEADERSHIP_END], { asked, ...latestLeadership(facts, timeout.event, term + 1) });
}

function checkLastEntry(run: Run, asked: Moment, member: string): void {
  const log = run.facts.logOf(member, asked.event);
  if (log === undefined) return;
  const entry = { index: log.lastIndex, term: log.lastTerm };
  const { steps = [] } =
    why(run.recording, { kind: "entry", replica: member, index: entry.index, event: asked.event }) ?? {};
  checkLines(run, steps, ENTRY_CLAIMS, { asked, member, entry });
}
