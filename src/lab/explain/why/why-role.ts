// The explanation of a replica's role: leader, candidate, follower or down.
import type { TraceNodeId } from "../../trace/index.ts";
import { actingLeader, lastVoteFor } from "../recording/acting-leader.ts";
import { votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader, changesRole, type RoleTransition } from "../recording/role-transitions.ts";
import { type Phrase, say, strong } from "../text/phrase.ts";
import { durationText, guessSuffix, listText } from "../text/words.ts";
import { type Arrival, type Election, electionOf } from "./election.ts";
import { leadershipEndBefore, leadershipEndOf } from "./leadership-end.ts";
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
  const last = transitions.last(replica, event, changesRole);
  if (last?.before.role !== "paused") return last;
  const paused = transitions.last(replica, last.event - 1, ({ after }) => after.role === "paused");
  if (paused === undefined || paused.before.role !== last.after.role) return last;
  return lastChange(recording, { replica, event: paused.event - 1 });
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
  const transition = { event: vote, at: recording.event(vote).at, replica, before: unknown, after: unknown };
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
  const { handover, timer, deathNotice } = election;
  if (handover !== undefined) {
    const { event, at, row, from } = handover;
    const text = say`${from} handed leadership to it`;
    return [...steps, { event, at, text, messages: [row], rule: "Raft dissertation §3.10" }];
  }
  if (timer !== undefined) {
    steps.push({
      ...timer,
      text: say`its election timer fired${silenceText(recording, transition)}`,
      rule: "Raft §5.2",
    });
  }
  if (deathNotice !== undefined)
    steps.push({
      event: deathNotice.event,
      at: deathNotice.at,
      text: say`it was told that ${deathNotice.dead} had died`,
    });
  const ending = leadershipEndBefore(recording, transition);
  if (ending !== undefined) steps.push({ event: ending.event, at: ending.at, text: ending.text });
  else if (!recording.transitions.all.some(({ event, after }) => event < transition.event && after.role === "leader")) {
    // No term before term 1 can have a leader.
    const isFirst = transition.after.term !== undefined && transition.after.term <= 1;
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
  const voters = votersOf(recording.stateAfter(event), replica);
  const others = sendersOf(votes).filter((id) => voters.includes(id) && id !== replica);
  const inTerm = after.term === undefined ? "" : ` in term ${after.term}`;
  if (voters.length === 1) return { event, at, text: say`it is the only voter`, rule: "Raft §5.2" };
  if (others.length === 0)
    return { event, at, text: say`it claims to be the leader; no message was recognized as a vote for it${inTerm}` };
  // A leader that removes itself from the cluster has no vote of its own.
  const [ownVotes, suffix] = voters.includes(replica) ? [1, ", including its own"] : [0, ""];
  const sends = votes.flatMap(({ row }) => recording.sendOf(row) ?? []);
  const isGuess = sends.some((send) => recording.meaningOf(send).isGuess);
  const text: Phrase = say`${strong(`${listText(others)} voted for it`)}: ${others.length + ownVotes} of ${voters.length} votes${suffix}${guessSuffix(isGuess)}`;
  return { event, at, text, messages: rowsOf(votes), rule: "Raft §5.2" };
}

/** ": it had heard nothing from n5 for 547 ms". */
function silenceText(recording: Recording, transition: RoleTransition): string {
  const { leader } = recording.transitions.roleStateBefore(transition.replica, transition.event);
  const lastLeader =
    leader ??
    recording.transitions.last(transition.replica, transition.event, ({ before }) => before.leader !== undefined)
      ?.before.leader;
  if (lastLeader === undefined || lastLeader === transition.replica) return "";
  for (let number = transition.event; number >= 1; number--) {
    const event = recording.event(number);
    if (event.type !== "deliver" || event.to !== transition.replica || event.from !== lastLeader) continue;
    return `: it had heard nothing from ${lastLeader} for ${durationText(transition.at - event.at)}`;
  }
  return "";
}

function downStep(recording: Recording, { event, at, replica }: RoleTransition): ExplanationStep {
  const end = recording.event(event);
  if (end.type === "crash") return { event, at, text: say`it exited unexpectedly: ${end.detail}` };
  if (end.type !== "kill") return { event, at, text: say`the run paused ${replica}` };
  const detail = end.detail === undefined ? "" : `: ${end.detail}`;
  return { event, at, text: say`the run killed ${replica}${detail}` };
}

function whyFollower(
  recording: Recording,
  {
    replica,
    event,
    transition,
  }: { readonly replica: TraceNodeId; readonly event: number; readonly transition: RoleTransition },
): Explanation | undefined {
  const { leader } = recording.transitions.roleStateAfter(replica, event);
  if (transition.before.role === "leader") {
    const ending = leadershipEndOf(recording, { event: transition.event + 1, at: transition.at });
    const steps: ExplanationStep[] = [
      { event: transition.event, at: transition.at, text: steppedDownText(recording, transition) },
    ];
    if (ending !== undefined && ending.event !== transition.event)
      steps.push({ event: ending.event, at: ending.at, text: ending.text });
    return { question: say`Why does ${replica} no longer lead?`, steps };
  }
  if (leader === undefined) return whyLeaderless(recording, { replica, event });
  const followed = recording.transitions.last(replica, event, ({ before, after }) => before.leader !== after.leader);
  const victory = recording.transitions.last(leader, event, becomesLeader);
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

function steppedDownText(recording: Recording, { event, before, after }: RoleTransition): Phrase {
  const cause = recording.event(event);
  const reason = cause.type === "state" ? cause.why : undefined;
  if (reason?.startsWith("check quorum") === true) return say`it lost contact with the majority, and stepped down`;
  if ((after.term ?? 0) > (before.term ?? 0)) return say`it heard of term ${after.term ?? "?"}, and stepped down`;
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
