// The story of a member that voted twice, forgot its vote or term, or led without a majority of votes.
import type { TraceNodeId } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import { say, strong } from "../text/phrase.ts";
import { listText } from "../text/words.ts";
import { electionOf } from "../why/election.ts";
import { type BrokenRule, brokenStep, inOrder, type StoryDraft } from "./story-draft.ts";

export function voteStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  const { violation, event, replicas } = broken;
  const [replica] = replicas;
  if (replica === undefined) return undefined;
  const steps = [...voteSteps(recording, { replica, before: event })];
  if (broken.rule?.story === "election") steps.push(...electionSteps(recording, { replica, before: event }));
  return { steps: [...inOrder(steps), brokenStep(broken, say`${strong(violation.detail)}`)] };
}

/** The votes of one member in its last term, and its restarts since. */
function voteSteps(
  recording: Recording,
  { replica, before }: { replica: TraceNodeId; before: number },
): StoryDraft["steps"] {
  const steps: StoryDraft["steps"][number][] = [];
  for (let number = before - 1; number >= 1 && steps.length < 3; number--) {
    const event = recording.event(number);
    if (!("replica" in event) || event.replica !== replica) continue;
    if (event.type === "kill" || event.type === "crash")
      steps.push({ event: number, at: event.at, name: "Crash", text: say`${replica} crashed` });
    if (event.type === "restart") {
      const text = say`${replica} restarted${event.wiped === true ? " with an empty disk" : ""}`;
      steps.push({ event: number, at: event.at, name: "Restart", text });
    }
    // A second vote for the same candidate changes only the term.
    if (event.type === "state" && (event.votedFor ?? event.term) !== undefined) {
      const { term, votedFor } = recording.stateAfter(number).replicas[replica] ?? {};
      if (votedFor == null) continue;
      const text = say`${replica} voted for ${votedFor === replica ? "itself" : votedFor} in term ${term ?? "?"}`;
      steps.push({ event: number, at: event.at, name: "Vote", text });
      break;
    }
  }
  return steps;
}

function electionSteps(
  recording: Recording,
  { replica, before }: { replica: TraceNodeId; before: number },
): StoryDraft["steps"] {
  const { timer, voteRequest, votes, preVotes } = electionOf(recording, replica, before - 1);
  const steps: StoryDraft["steps"][number][] = [];
  if (timer !== undefined) steps.push({ ...timer, name: "Timer", text: say`the election timer of ${replica} fired` });
  if (voteRequest !== undefined)
    steps.push({ ...voteRequest, name: "Vote request", text: say`${replica} asked for votes` });
  const [preVote] = preVotes;
  if (preVote !== undefined && voteRequest === undefined) {
    const text = say`${listText(preVotes.map(({ from }) => from))} granted a pre-vote, which does not count as a vote`;
    steps.push({
      event: preVote.event,
      at: preVote.at,
      name: "Pre-vote",
      text,
      messages: preVotes.map(({ row }) => row),
    });
  }
  const [vote] = votes;
  if (vote !== undefined) {
    const text = say`${listText(votes.map(({ from }) => from))} voted for it`;
    steps.push({ event: vote.event, at: vote.at, name: "Votes", text, messages: votes.map(({ row }) => row) });
  }
  return steps;
}
