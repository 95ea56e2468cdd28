// The story of an entry that was committed without a majority, or lost after its commit.
import type { TraceEntry, TraceNodeId } from "../../trace/index.ts";
import { membershipOf, votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader } from "../recording/role-transitions.ts";
import { type Phrase, say, strong } from "../text/phrase.ts";
import { tallyText } from "../text/tally.ts";
import { entryName, listText } from "../text/words.ts";
import { electionOf } from "../why/election.ts";
import { type BrokenRule, brokenStep, type DraftStep, inOrder, type StoryDraft } from "./story-draft.ts";

export function entryStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  const { violation, event, replicas } = broken;
  const [replica] = replicas;
  const { index, term } = /entry (?<index>\d+)(?:@(?<term>\d+))?/.exec(violation.detail)?.groups ?? {};
  if (index === undefined || replica === undefined) return undefined;
  const entryIndex = Number(index);
  const view = recording.stateAfter(event);
  const log = view.replicas[replica]?.log;
  const commit = recording.entries.commitOf(entryIndex);
  const found = log?.entries[entryIndex - log.snapshotIndex - 1] ?? commit;
  const entryId = term === undefined ? found : { index: entryIndex, term: Number(term) };
  const origin = entryId && recording.entries.origin(entryId);
  if (origin === undefined) return undefined;
  const { entry } = origin;
  const what = entryName(entry);
  const steps: DraftStep[] = [
    {
      event: origin.event,
      at: recording.event(origin.event).at,
      name: "Written",
      text: say`${origin.replica}, the leader of term ${entry.term}, appended ${what} as entry ${entryIndex}`,
    },
  ];
  // In the other kinds of story, the commit is itself the violation.
  const wasCommitValid = broken.rule?.story === "entry";
  if (wasCommitValid && commit !== undefined && commit.event < event && commit.term === entry.term) {
    const text = say`${what} committed on ${listText(commit.holders)}`;
    steps.push({ event: commit.event, at: commit.at, name: "Committed", text });
  }
  steps.push(...electionSteps(recording, { replica, since: origin.event, until: event }));
  const text = violationText(recording, broken, { replica, entry });
  return { steps: [...inOrder(steps), brokenStep(broken, text)], question: say`What happened to ${what}?` };
}

/** The last election that the replica won since the entry was written. */
function electionSteps(
  recording: Recording,
  { replica, since, until }: { readonly replica: TraceNodeId; readonly since: number; readonly until: number },
): readonly DraftStep[] {
  const victory = recording.transitions.last(replica, until, becomesLeader);
  if (victory === undefined || victory.event <= since) return [];
  const { votes } = electionOf(recording, replica, victory.event);
  const who = votes.length === 0 ? say`` : say` with the votes of ${listText(votes.map(({ from }) => from))}`;
  const text = say`${replica} won the election for term ${victory.after.term ?? "?"}${who}`;
  return [{ event: victory.event, at: victory.at, name: "New leader", text, messages: votes.map(({ row }) => row) }];
}

function violationText(
  recording: Recording,
  { event, violation, rule }: BrokenRule,
  { replica, entry }: { readonly replica: TraceNodeId; readonly entry: TraceEntry },
): Phrase {
  const committed = strong(`${replica} committed it`);
  if (rule?.story === "old-term-commit") {
    const { term = "?" } = recording.transitions.roleStateAfter(replica, event);
    return say`${committed} by counting its copies, though it led term ${term} and the entry is from term ${entry.term}`;
  }
  if (rule?.story !== "minority-commit") return say`${strong(violation.detail)}`;
  const membership = membershipOf(recording.stateAfter(event), replica);
  const holders = recording.holdersOf(entry, event).filter((id) => votersOf(membership).includes(id));
  if (holders.length === 0) return say`${committed} before it was on any disk`;
  const share = tallyText(membership, holders, "members");
  return say`${committed} when it was on ${holders.length === 1 ? "the disk" : "the disks"} of ${listText(holders)} only: ${share}`;
}
