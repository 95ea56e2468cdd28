// Explains a failed `keelson/testing` test with the steps of its report, followed by the error.
import type { Recording } from "../recording/recording.ts";
import { say, strong } from "../text/phrase.ts";
import { type BrokenRule, brokenStep, type DraftStep, type StoryDraft } from "./story-draft.ts";

export function thrownStory(recording: Recording, broken: BrokenRule): StoryDraft {
  const { replica = "the test", detail } = broken.violation;
  const [error = ""] = detail.split("\n");
  // Older traces have no steps.
  const hasSteps = recording.events.some((event) => "step" in event);
  const steps = recording.events.flatMap((event, index): DraftStep[] => {
    if (event.type !== "annotation") return [];
    const { at, step, topic } = event;
    if (hasSteps ? !step?.isReported || step.kind === "error" : topic !== "fault") return [];
    const text = step ? `${event.replica} ${event.text}${step.result ? ` → ${step.result}` : ""}` : event.text;
    return [{ event: index + 1, at, name: step?.site ?? "Fault", text: say`${text}` }];
  });
  return {
    badge: `Error in ${replica}`,
    title: say`The test fails`,
    detail: say`${error}`,
    steps: [...steps, brokenStep(broken, say`${strong(error)}`)],
  };
}
