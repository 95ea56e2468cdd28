// The story of a liveness violation: the last commit, the candidates since, and the voters that rejected them.
import type { TraceNodeId } from "../../trace/index.ts";
import { headline } from "../headline.ts";
import type { Recording } from "../recording/recording.ts";
import { elapsedText } from "../text/elapsed.ts";
import { say, strong } from "../text/phrase.ts";
import { entryName, listText } from "../text/words.ts";
import { messageEndedBy } from "../why/election.ts";
import { type BrokenRule, brokenStep, type DraftStep, inOrder, type StoryDraft } from "./story-draft.ts";

export function stallStory(recording: Recording, broken: BrokenRule): StoryDraft {
  const { event, violation } = broken;
  const lastCommit = recording.entries.last;
  const { title, detail } = headline(recording, event - 1);
  const since = lastCommit?.event ?? 1;
  const steps: DraftStep[] = [];
  if (lastCommit !== undefined) {
    const entry = recording.entries.origin(lastCommit)?.entry;
    const what = entry === undefined ? `entry ${lastCommit.index}` : entryName(entry);
    steps.push({
      event: lastCommit.event,
      at: lastCommit.at,
      name: "Last commit",
      text: say`${what} was the last entry to commit`,
    });
  }
  const change =
    recording.events.slice(0, event).findLastIndex(({ type }) => type === "partition" || type === "heal") + 1;
  if (change > since) {
    const text = say`the network changed for the last time`;
    steps.push({ event: change, at: recording.event(change).at, name: "Change", text });
  }
  steps.push(...campaignSteps(recording, { since, until: event }));
  const text = say`${strong(`nothing had committed for ${elapsedText({ from: lastCommit?.at ?? 0, to: violation.at })}`)}, though a majority was connected`;
  return {
    title: say`Nothing commits any more, though a majority is connected`,
    detail: detail === undefined ? title : say`${title} ${detail}`,
    question: say`Why does nothing commit?`,
    steps: [...inOrder(steps), brokenStep(broken, text)],
  };
}

/** Describes the two most frequent candidates: how often each timed out, and who rejected its last request. */
function campaignSteps(recording: Recording, { since, until }: { since: number; until: number }): readonly DraftStep[] {
  const campaigns = new Map<TraceNodeId, { times: number; event: number; refusedBy: Set<TraceNodeId> }>();
  for (let number = since; number < until; number++) {
    const event = recording.event(number);
    if (event.type === "timer" && event.timer === "election" && event.action === "fire") {
      const known = campaigns.get(event.replica);
      campaigns.set(event.replica, { times: (known?.times ?? 0) + 1, event: number, refusedBy: new Set() });
    }
    if (event.type !== "deliver") continue;
    const sent = messageEndedBy(recording, number)?.sent;
    const meaning = sent && recording.meaningOf(sent);
    const isVote = meaning?.kind === "vote" || meaning?.kind === "pre-vote";
    if (isVote && meaning.isYes === false) campaigns.get(event.to)?.refusedBy.add(event.from);
  }
  return [...campaigns]
    .toSorted(([, one], [, other]) => other.times - one.times)
    .slice(0, 2)
    .map(([replica, { times, event, refusedBy }]) => {
      const refusal = refusedBy.size === 0 ? "" : `; at the end ${listText([...refusedBy].toSorted())} refused`;
      const text = say`${replica} timed out ${times === 1 ? "once" : `${times} times`} since${refusal}`;
      return { event, at: recording.event(event).at, name: "Failed elections", text };
    });
}
