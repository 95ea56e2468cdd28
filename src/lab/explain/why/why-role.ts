// The explanation of a replica's role: leader, candidate, follower or down.
import { ownValue } from "../../../base/index.ts";
import type { TraceNodeId } from "../../trace/index.ts";
import { actingLeader, lastVoteFor } from "../recording/acting-leader.ts";
import { membershipOf, votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader, changesRole, type RoleTransition } from "../recording/role-transitions.ts";
import { elapsedText } from "../text/elapsed.ts";
import { type Phrase, say, strong } from "../text/phrase.ts";
import { tallyText } from "../text/tally.ts";
import { guessSuffix, listText } from "../text/words.ts";
import { type Arrival, type Election, electionOf, electionTermOf, messageEndedBy, reasonOf } from "./election.ts";
import { isQuorumLoss, leadershipEndOf, previousVictory } from "./leadership-end.ts";
import type { Explanation, ExplanationStep } from "./question.ts";
import { whyLeaderless } from "./why-leaderless.ts";

export function whyRole(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation | undefined {
  const transition = lastChange(recording, { replica, event });
  const isDown = transition?.after.role === "dead" || transition?.after.role === "paused";
  if (transition === undefined || (recording.isInferred(replica) && !isDown))
    return whyActing(recording, { replica, event });
  switch (transition.after.role) {
    case "leader":
      return { question: say`Why does ${replica} lead?`, steps: electionSteps(recording, transition, { isWon: true }) };
    case "candidate":
    case "pre-candidate":
      return {
        question: say`Why does ${replica} ask for votes?`,
        steps: electionSteps(recording, transition, { isWon: false }),
      };
    case "dead":
    case "paused":
      return {
        question: say`Why is ${replica} ${transition.after.role === "dead" ? "down" : "paused"}?`,
        steps: [downStep(recording, transition)],
      };
    case undefined:
      return undefined;
    default:
      return whyFollower(recording, { replica, event, transition });
  }
}

/**
 * The transition that gave a replica its current role. Pauses are skipped: a resumed leader still leads because of its
 * election.
 */
function lastChange(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): RoleTransition | undefined {
  const { transitions } = recording;
  const last = transitions.last(replica, event, (each) => changesRole(each) || startsNewTerm(each));
  if (last?.before.role !== "paused") return last;
  const paused = transitions.last(replica, last.event - 1, changesRole);
  if (paused === undefined || paused.before.role !== last.after.role || last.isVictory) return last;
  return lastChange(recording, { replica, event: paused.event - 1 });
}

/** Without a pre-vote, a candidate stays a candidate when it starts its next election. */
function startsNewTerm({ before, after }: RoleTransition): boolean {
  return (after.role === "candidate" || after.role === "leader") && before.term !== after.term;
}

/** In a trace without roles, the votes still show why a replica acts as the leader. */
function whyActing(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation | undefined {
  const isActing = recording.isInferred(replica)
    ? recording.lane(replica).at(recording.event(event).at)?.role === "leader"
    : recording.transitions.all.length === 0 && actingLeader(recording, event)?.replica === replica;
  if (!isActing) return undefined;
  const vote = lastVoteFor(recording, replica, event);
  if (vote === undefined) return undefined;
  const unknown = { role: undefined, term: undefined, leader: undefined };
  const transition = {
    event: vote,
    at: recording.event(vote).at,
    replica,
    before: unknown,
    after: unknown,
    isVictory: true,
  };
  return {
    question: say`Why does ${replica} act as the leader?`,
    steps: electionSteps(recording, transition, { isWon: true }),
  };
}

function electionSteps(
  recording: Recording,
  transition: RoleTransition,
  { isWon }: { isWon: boolean },
): readonly ExplanationStep[] {
  const election = electionOf(recording, transition.replica, transition.event);
  const steps: ExplanationStep[] = [];
  if (isWon) steps.push(voteStep(recording, transition, election));
  if (election.preVotes.length > 0) {
    const text = say`${listText(sendersOf(election.preVotes))} granted its pre-vote request`;
    steps.push({
      ...lastArrival(election.preVotes),
      text,
      messages: rowsOf(election.preVotes),
      rule: "Raft dissertation §9.6",
    });
  }
  const { handover, timer, order, deathNotice } = election;
  if (handover !== undefined) {
    const { event, at, row, from } = handover;
    const text = say`${from} handed leadership to it`;
    return [...steps, { event, at, text, messages: [row], rule: "Raft dissertation §3.10" }];
  }
  if (timer !== undefined) {
    steps.push({
      ...timer,
      text: say`its election timer fired${silenceText(recording, transition.replica, timer)}`,
      rule: "Raft §5.2",
    });
  }
  if (order !== undefined) steps.push({ ...order, text: say`the run made it start an election` });
  if (deathNotice !== undefined)
    steps.push({
      event: deathNotice.event,
      at: deathNotice.at,
      text: say`it was told that ${deathNotice.dead} had died`,
    });
  const previous = previousVictory(recording, transition);
  const ending = leadershipEndOf(recording, previous, transition.event);
  if (ending !== undefined) steps.push(ending);
  else if (previous === undefined) {
    // No term before term 1 can have a leader.
    const isFirst = electionTermOf(transition.after) === 1;
    steps.push({
      event: 1,
      at: 0,
      text: isFirst ? say`there was no leader before` : say`the trace shows no leader before`,
    });
  }
  return steps;
}

function voteStep(
  recording: Recording,
  { replica, event, at, after }: RoleTransition,
  { votes }: Election,
): ExplanationStep {
  const membership = membershipOf(recording.stateAfter(event), replica);
  const voters = votersOf(membership);
  const others = sendersOf(votes).filter((id) => voters.includes(id) && id !== replica);
  const inTerm = after.term === undefined ? "" : ` in term ${after.term}`;
  if (voters.every((id) => id === replica)) return { event, at, text: say`it is the only voter`, rule: "Raft §5.2" };
  if (others.length === 0)
    return { event, at, text: say`it claims to be the leader; no message was recognized as a vote for it${inTerm}` };
  // A leader that removes itself from the cluster has no vote of its own.
  const suffix = voters.includes(replica) ? ", including its own" : "";
  const sends = votes.flatMap(({ row }) => recording.sendOf(row) ?? []);
  const isGuess = sends.some((send) => recording.meaningOf(send).isGuess);
  const text: Phrase = say`${strong(`${listText(others)} voted for it`)}: ${tallyText(membership, [...others, replica], "votes")}${suffix}${guessSuffix(isGuess)}`;
  return { event, at, text, messages: rowsOf(votes), rule: "Raft §5.2" };
}

/**
 * ": it had heard nothing from n5 for 547 ms". Empty unless the last message from the replica's last leader was one that
 * resets the timer, because the silence does not explain the timeout otherwise.
 */
function silenceText(recording: Recording, replica: TraceNodeId, timer: NonNullable<Election["timer"]>): string {
  const { transitions } = recording;
  const followed = transitions.last(replica, timer.event, ({ after }) => after.leader !== undefined);
  const leader = followed?.after.leader;
  if (leader === undefined || leader === replica) return "";
  for (let number = timer.event; number >= 1; number--) {
    const event = recording.event(number);
    if (event.type !== "deliver" || event.to !== replica || event.from !== leader) continue;
    const sent = messageEndedBy(recording, number)?.sent;
    const { kind, isAnswer, term } = sent === undefined ? {} : recording.meaningOf(sent);
    const isFromLeader = (kind === "append" || kind === "snapshot") && !isAnswer;
    const isOutdated = term !== undefined && term < (transitions.roleStateBefore(replica, timer.event).term ?? 0);
    // A paused replica handles its messages only when it resumes.
    const wasPaused = transitions.roleStateBefore(replica, number).role === "paused";
    if (!isFromLeader || isOutdated || wasPaused) break;
    return `: it had heard nothing from ${leader} for ${elapsedText({ from: event.at, to: timer.at })}`;
  }
  return "";
}

function downStep(recording: Recording, { event, at, replica }: RoleTransition): ExplanationStep {
  const end = recording.event(event);
  if (end.type === "crash") return { event, at, text: say`it exited unexpectedly: ${end.detail}` };
  if (end.type !== "kill") return { event, at, text: say`the run paused ${replica}` };
  const detail = end.detail === undefined ? "" : (ownValue(KILL_DETAILS, end.detail) ?? ` (${end.detail})`);
  return { event, at, text: say`the run killed ${replica}${detail}` };
}

/** The simulator's reasons for a crash that don't read well on their own. */
const KILL_DETAILS: Readonly<Record<string, string>> = {
  "any time": "",
  "and loses its disk": " and erased its disk",
  "was removed": ", because it had been removed from the cluster",
};

function whyFollower(
  recording: Recording,
  {
    replica,
    event,
    transition,
  }: { readonly replica: TraceNodeId; readonly event: number; readonly transition: RoleTransition },
): Explanation | undefined {
  const { transitions } = recording;
  const { leader, term } = transitions.roleStateAfter(replica, event);
  if (transition.before.role === "leader") {
    const ending = leadershipEndOf(
      recording,
      transitions.last(replica, transition.event, becomesLeader),
      transition.event,
    );
    const steps: ExplanationStep[] = [
      { event: transition.event, at: transition.at, text: steppedDownText(recording, transition) },
    ];
    if (ending !== undefined && ending.event !== transition.event) steps.push(ending);
    return { question: say`Why does ${replica} no longer lead?`, steps };
  }
  if (leader === undefined) return whyLeaderless(recording, { replica, event });
  const followed = transitions.last(
    replica,
    event,
    ({ before, after }) => before.leader !== after.leader || before.term !== after.term,
  );
  const victory = transitions.last(
    leader,
    event,
    (each) => becomesLeader(each) && (each.after.term ?? 0) <= (term ?? Number.POSITIVE_INFINITY),
  );
  if (followed === undefined || victory === undefined) return undefined;
  const step = {
    event: followed.event,
    at: followed.at,
    text: say`it heard from ${leader}, the leader of term ${victory.after.term ?? "?"}`,
  };
  return {
    question: say`Why does ${replica} follow ${leader}?`,
    steps: [step, ...electionSteps(recording, victory, { isWon: true })],
  };
}

function steppedDownText(recording: Recording, transition: RoleTransition): Phrase {
  const { event, replica, before, after } = transition;
  if (isQuorumLoss(recording, transition)) return say`it lost contact with the majority, and stepped down`;
  if ((after.term ?? 0) > (before.term ?? 0)) return say`it heard of term ${after.term ?? "?"}, and stepped down`;
  const { voters } = membershipOf(recording.stateAfter(event), replica);
  if (!voters.includes(replica)) return say`it stepped down, because it is no longer a voter`;
  const reason = reasonOf(recording, transition);
  return reason === undefined ? say`it stepped down` : say`it stepped down: ${reason}`;
}

function sendersOf(arrivals: readonly Arrival[]): readonly TraceNodeId[] {
  return arrivals.map(({ from }) => from).toSorted();
}

function rowsOf(arrivals: readonly Arrival[]): readonly number[] {
  return arrivals.map(({ row }) => row);
}

function lastArrival(arrivals: readonly Arrival[]): { readonly event: number; readonly at: number } {
  const { event = 1, at = 0 } = arrivals.at(-1) ?? {};
  return { event, at };
}
