// Explains a non-linearizable response, or a write that was applied twice.
import { legalOrder } from "../legal-order.ts";
import type { Recording } from "../recording/recording.ts";
import { code, say, strong } from "../text/phrase.ts";
import { entryName, valueText } from "../text/words.ts";
import { whyOperation } from "../why/why-operation.ts";
import { type BrokenRule, brokenStep, type DraftStep, inOrder, type StoryDraft } from "./story-draft.ts";

export function answerStory(recording: Recording, { event }: BrokenRule): StoryDraft | undefined {
  const misfit = legalOrder(recording)?.misfit;
  const operation = misfit && recording.operations.of(misfit.operation);
  const why = misfit && whyOperation(recording, misfit.operation);
  if (operation === undefined || why === undefined) return undefined;
  const { invoked, returned } = operation;
  const twice = twiceStep(recording, { key: invoked.key, before: operation.returnedEvent ?? event });
  const answers = why.steps.map((step, place): DraftStep => {
    const isBroken = place === 0 && twice === undefined;
    return { ...step, name: place === 0 ? "Answered" : "Before", ...(isBroken && { isBroken }) };
  });
  return {
    title: say`${invoked.client} got a non-linearizable response: ${code(`${invoked.name} ${invoked.key} → ${valueText(returned?.value)}`)}`,
    question: why.question,
    steps: inOrder([...answers, ...(twice === undefined ? [] : [twice])]),
    ...(twice && {
      toChange: say`Remember each client's last request, and don't apply it a second time when it is sent again.`,
    }),
  };
}

/** The story of an operation that was committed twice. */
export function twiceStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  const again = recording.entries.repeated.findLast(({ event }) => event < broken.event);
  const first = again?.entry.operation === undefined ? undefined : recording.entries.ofOperation(again.entry.operation);
  if (again === undefined || first === undefined) return undefined;
  const steps = [first, again].map(({ event, replica, entry }, place): DraftStep => {
    const text = say`${replica} appended ${entryName(entry)} as entry ${entry.index}${place === 0 ? "" : ", a second time"}`;
    return { event, at: recording.event(event).at, name: place === 0 ? "First" : "Again", text };
  });
  return { steps: [...inOrder(steps), brokenStep(broken, say`${strong("both committed")}`)] };
}

/** A write that is in the log twice and committed both times: the client had sent it again. */
function twiceStep(recording: Recording, { key, before }: { key: string; before: number }): DraftStep | undefined {
  const again = recording.entries.repeated.find(({ entry, event }) => {
    const commit = recording.entries.commitOf(entry.index);
    return event < before && entry.key === key && commit?.term === entry.term;
  });
  const first = again?.entry.operation === undefined ? undefined : recording.entries.ofOperation(again.entry.operation);
  if (
    again === undefined ||
    first === undefined ||
    recording.entries.commitOf(first.entry.index)?.term !== first.entry.term
  ) {
    return undefined;
  }
  const text = say`${again.replica} appended ${entryName(again.entry)} ${strong("a second time")}, as entry ${again.entry.index}: it is entry ${first.entry.index}, too`;
  return {
    event: again.event,
    at: recording.event(again.event).at,
    name: "Twice",
    text,
    isBroken: true,
    rule: "Raft §8",
  };
}
