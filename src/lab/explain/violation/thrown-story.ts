// The story of a test of `keelson/testing` that fails: the faults of its run, and the error.
import type { Recording } from "../recording/recording.ts";
import { say, strong } from "../text/phrase.ts";
import { type BrokenRule, brokenStep, type DraftStep, type StoryDraft } from "./story-draft.ts";

export function thrownStory(recording: Recording, broken: BrokenRule): StoryDraft {
  const { replica = "the test", detail } = broken.violation;
  const [error = ""] = detail.split("\n");
  const faults = recording.events.flatMap((event, place): DraftStep[] =>
    event.type === "annotation" && event.topic === "fault"
      ? [{ event: place + 1, at: event.at, name: "Fault", text: say`${event.text}` }]
      : [],
  );
  return {
    badge: `Error in ${replica}`,
    title: say`The test fails`,
    detail: say`${error}`,
    steps: [...faults, brokenStep(broken, say`${strong(error)}`)],
  };
}
