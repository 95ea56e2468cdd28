// Why a replica leads, asks for votes, follows or is down.
import type { TraceNodeId } from "../../trace/index.ts";
import { actingLeader, lastVoteFor } from "../recording/acting-leader.ts";
import { votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import type { Turn } from "../recording/role-transitions.ts";
import { type Phrase, say, strong } from "../text/phrase.ts";
import { duration, list } from "../text/words.ts";
import { type Election, electionOf, type Heard } from "./election.ts";
import { endingBefore, endingOf } from "./leadership-end.ts";
import type { Explanation, Step } from "./question.ts";
import { whyLeaderless } from "./why-leaderless.ts";

export function whyRole(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation | undefined {
  const turn = lastChange(recording, { replica, event });
  const isDown = turn?.after.role === "dead" || turn?.after.role === "paused";
  if (turn === undefined || (recording.isInferred(replica) && !isDown)) return whyActing(recording, { replica, event });
  switch (turn.after.role) {
    case "leader":
      return { question: say`Why does ${replica} lead?`, steps: electionSteps(recording, turn, { isWon: true }) };
    case "candidate":
    case "pre-candidate":
      return {
        question: say`Why does ${replica} ask for votes?`,
        steps: electionSteps(recording, turn, { isWon: false }),
      };
    case "dead":
    case "paused":
      return {
        question: say`Why is ${replica} ${turn.after.role === "dead" ? "down" : "paused"}?`,
        steps: [endStep(recording, turn)],
      };
    case undefined:
      return undefined;
    default:
      return whyFollower(recording, { replica, event, turn });
  }
}

/** The turn that made a replica what it is. A pause changes nothing: behind it a leader still leads by its election. */
function lastChange(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Turn | undefined {
  const { turns } = recording;
  const last = turns.last(replica, event, ({ before, after }) => before.role !== after.role);
  if (last?.before.role !== "paused") return last;
  const paused = turns.last(replica, last.event - 1, ({ after }) => after.role === "paused");
  if (paused === undefined || paused.before.role !== last.after.role) return last;
  return lastChange(recording, { replica, event: paused.event - 1 });
}

/** Where no member tells its role, the votes still show why one of them acts as the leader. */
function whyActing(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation | undefined {
  const isActing = recording.isInferred(replica)
    ? recording.lane(replica).at(recording.event(event).at)?.role === "leader"
    : recording.turns.all.length === 0 && actingLeader(recording, event)?.replica === replica;
  if (!isActing) return undefined;
  const vote = lastVoteFor(recording, replica, event);
  if (vote === undefined) return undefined;
  const unknown = { role: undefined, term: undefined, leader: undefined };
  const turn = { event: vote, at: recording.event(vote).at, replica, before: unknown, after: unknown };
  return {
    question: say`Why does ${replica} act as the leader?`,
    steps: electionSteps(recording, turn, { isWon: true }),
  };
}

function electionSteps(recording: Recording, turn: Turn, { isWon }: { isWon: boolean }): readonly Step[] {
  const election = electionOf(recording, turn.replica, turn.event);
  const steps: Step[] = [];
  if (isWon) steps.push(voteStep(recording, turn, election));
  if (election.preVotes.length > 0) {
    const text = say`${list(namesOf(election.preVotes))} agreed that a leader was missing`;
    steps.push({
      ...lastOf(election.preVotes),
      text,
      messages: rowsOf(election.preVotes),
      rule: "Raft dissertation §9.6",
    });
  }
  const { handover, timer, news } = election;
  if (handover !== undefined) {
    const { event, at, row, from } = handover;
    const text = say`${from} handed leadership to it`;
    return [...steps, { event, at, text, messages: [row], rule: "Raft dissertation §3.10" }];
  }
  if (timer !== undefined) {
    steps.push({ ...timer, text: say`its election timer fired${silenceWords(recording, turn)}`, rule: "Raft §5.2" });
  }
  if (news !== undefined)
    steps.push({ event: news.event, at: news.at, text: say`it was told that ${news.dead} had died` });
  const ending = endingBefore(recording, turn);
  if (ending !== undefined) steps.push({ event: ending.event, at: ending.at, text: ending.text });
  else if (!recording.turns.all.some(({ event, after }) => event < turn.event && after.role === "leader")) {
    // Term 1 is the first that can have one.
    const isFirst = turn.after.term !== undefined && turn.after.term <= 1;
    steps.push({
      event: 1,
      at: 0,
      text: isFirst ? say`there was no leader before` : say`the trace shows no leader before`,
    });
  }
  return steps;
}

function voteStep(recording: Recording, { replica, event, at, after }: Turn, { votes }: Election): Step {
  const voters = votersOf(recording.stateAfter(event), replica);
  const others = namesOf(votes).filter((id) => voters.includes(id) && id !== replica);
  const inTerm = after.term === undefined ? "" : ` in term ${after.term}`;
  if (voters.length === 1) return { event, at, text: say`it is the only voter`, rule: "Raft §5.2" };
  if (others.length === 0) return { event, at, text: say`it says so; the trace shows no votes for it${inTerm}` };
  // A leader that removes itself from the cluster has no vote of its own.
  const [own, words] = voters.includes(replica) ? [1, " with its own"] : [0, ""];
  const text: Phrase = say`${strong(`${list(others)} voted for it`)}: ${others.length + own} of ${voters.length} votes${words}`;
  return { event, at, text, messages: rowsOf(votes), rule: "Raft §5.2" };
}

/** ": it had heard nothing from n5 for 547 ms". */
function silenceWords(recording: Recording, turn: Turn): string {
  const { leader } = recording.turns.standingBefore(turn.replica, turn.event);
  const known =
    leader ??
    recording.turns.last(turn.replica, turn.event, ({ before }) => before.leader !== undefined)?.before.leader;
  if (known === undefined || known === turn.replica) return "";
  for (let number = turn.event; number >= 1; number--) {
    const event = recording.event(number);
    if (event.type !== "deliver" || event.to !== turn.replica || event.from !== known) continue;
    return `: it had heard nothing from ${known} for ${duration(turn.at - event.at)}`;
  }
  return "";
}

function endStep(recording: Recording, { event, at, replica }: Turn): Step {
  const end = recording.event(event);
  const text =
    end.type === "crash"
      ? say`it ended by itself: ${end.detail}`
      : end.type === "kill"
        ? say`the run ended ${replica}${end.detail === undefined ? "" : `: ${end.detail}`}`
        : say`the run paused ${replica}`;
  return { event, at, text };
}

function whyFollower(
  recording: Recording,
  { replica, event, turn }: { readonly replica: TraceNodeId; readonly event: number; readonly turn: Turn },
): Explanation | undefined {
  const { leader } = recording.turns.standingAfter(replica, event);
  if (turn.before.role === "leader") {
    const ending = endingOf(recording, { event: turn.event + 1, at: turn.at });
    const steps: Step[] = [{ event: turn.event, at: turn.at, text: steppedDownText(recording, turn) }];
    if (ending !== undefined && ending.event !== turn.event)
      steps.push({ event: ending.event, at: ending.at, text: ending.text });
    return { question: say`Why does ${replica} no longer lead?`, steps };
  }
  if (leader === undefined) return whyLeaderless(recording, { replica, event });
  const followed = recording.turns.last(replica, event, ({ before, after }) => before.leader !== after.leader);
  const won = recording.turns.last(
    leader,
    event,
    ({ before, after }) => after.role === "leader" && before.role !== "leader",
  );
  if (followed === undefined || won === undefined) return undefined;
  const step = {
    event: followed.event,
    at: followed.at,
    text: say`it heard from ${leader}, the leader of term ${won.after.term ?? "?"}`,
  };
  return {
    question: say`Why does ${replica} follow ${leader}?`,
    steps: [step, ...electionSteps(recording, won, { isWon: true })],
  };
}

function steppedDownText(recording: Recording, { event, before, after }: Turn): Phrase {
  const cause = recording.event(event);
  const reason = cause.type === "state" ? cause.why : undefined;
  if (reason?.startsWith("check quorum") === true)
    return say`it had not heard from a majority for long enough, and stepped down`;
  if ((after.term ?? 0) > (before.term ?? 0)) return say`it heard of term ${after.term ?? "?"}, and stepped down`;
  return reason === undefined ? say`it stepped down` : say`it stepped down: ${reason}`;
}

function namesOf(heard: readonly Heard[]): readonly TraceNodeId[] {
  return heard.map(({ from }) => from).toSorted();
}

function rowsOf(heard: readonly Heard[]): readonly number[] {
  return heard.map(({ row }) => row);
}

function lastOf(heard: readonly Heard[]): { readonly event: number; readonly at: number } {
  const { event = 1, at = 0 } = heard.at(-1) ?? {};
  return { event, at };
}
