// Explains a non-linearizable response, or a write that was applied twice.
import { checkResponses } from "../legal-order.ts";
import type { Recording } from "../recording/recording.ts";
import { code, say, strong } from "../text/phrase.ts";
import { entryName, valueText } from "../text/words.ts";
import { whyOperation } from "../why/why-operation.ts";
import { type BrokenRule, brokenStep, type DraftStep, inOrder, type StoryDraft } from "./story-draft.ts";

export function answerStory(recording: Recording, { event }: BrokenRule): StoryDraft | undefined {
  const blocked = checkResponses(recording).order?.misfit;
  const operation = blocked && recording.operations.of(blocked.operation);
  const why = blocked && whyOperation(recording, blocked.operation);
  if (operation === undefined || why === undefined) return undefined;
  const { invoked, returned } = operation;
  const duplicate = duplicateStep(recording, { key: invoked.key, before: operation.returnedEvent ?? event });
  const answers = why.steps.map((step, index): DraftStep => {
    const isBroken = index === 0 && duplicate === undefined;
    return { ...step, name: index === 0 ? "Answered" : "Before", ...(isBroken && { isBroken }) };
  });
  return {
    title: say`${invoked.client} got a non-linearizable response: ${code(`${invoked.name} ${invoked.key} → ${valueText(returned?.value)}`)}`,
    question: why.question,
    steps: inOrder([...answers, ...(duplicate === undefined ? [] : [duplicate])]),
    ...(duplicate && {
      toChange: say`Remember each client's last request, and don't apply it a second time when it is sent again.`,
    }),
  };
}

/** The story of an operation that was committed twice. */
export function duplicateStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  const duplicate = recording.entries.repeated.findLast(({ event }) => event < broken.event);
  const first =
    duplicate?.entry.operation === undefined ? undefined : recording.entries.ofOperation(duplicate.entry.operation);
  if (duplicate === undefined || first === undefined) return undefined;
  const steps = [first, duplicate].map(({ event, replica, entry }, index): DraftStep => {
    const text = say`${replica} appended ${entryName(entry)} as entry ${entry.index}${index === 0 ? "" : ", a second time"}`;
    return { event, at: recording.event(event).at, name: index === 0 ? "First" : "Again", text };
  });
  return { steps: [...inOrder(steps), brokenStep(broken, say`${strong("both committed")}`)] };
}

/** A write that is in the log twice and committed both times: the client had sent it again. */
function duplicateStep(recording: Recording, { key, before }: { key: string; before: number }): DraftStep | undefined {
  const duplicate = recording.entries.repeated.find(({ entry, event }) => {
    const commit = recording.entries.commitOf(entry.index);
    return event < before && entry.key === key && commit?.term === entry.term;
  });
  const first =
    duplicate?.entry.operation === undefined ? undefined : recording.entries.ofOperation(duplicate.entry.operation);
  if (
    duplicate === undefined ||
    first === undefined ||
    recording.entries.commitOf(first.entry.index)?.term !== first.entry.term
  ) {
    return undefined;
  }
  const text = say`${duplicate.replica} appended ${entryName(duplicate.entry)} ${strong("a second time")}, as entry ${duplicate.entry.index}: it is entry ${first.entry.index}, too`;
  return {
    event: duplicate.event,
    at: recording.event(duplicate.event).at,
    name: "Twice",
    text,
    isBroken: true,
    rule: "Raft §8",
  };
}
