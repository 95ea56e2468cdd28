// Formats step results as JSON, JUnit XML and Gradescope's results.json.
import { durationMsOf, type StepResult } from "../steps/step-result.ts";
import { gradescopeDocument, gradescopeTest } from "./gradescope.ts";
import { attributes, escapeXml, junitDocument } from "./junit.ts";
import { explanationLines, formatTotals } from "./step-text.ts";

/** The results of one invocation of `keelson course steps`. */
export interface StepsRun {
  /** The replica's command as the user gave it. */
  readonly replica: string;
  readonly seed: string;
  readonly steps: readonly StepResult[];
}

/**
 * Formats the JSON report. `passed` is true if there are applicable steps and all of them passed. Adding a field does
 * not change `version`.
 */
export function formatStepsJson(run: StepsRun): string {
  const applicable = run.steps.filter(({ verdict }) => verdict !== "not-applicable");
  const passed = applicable.length > 0 && applicable.every(({ verdict }) => verdict === "passed");
  return `${JSON.stringify({ format: "keelson-steps-report", version: 1, passed, ...run }, null, 2)}\n`;
}

/**
 * Formats one JUnit suite with a case per step. A step is skipped if it was not run, is not applicable, or was "not
 * staged" (its scenario could not be set up).
 */
export function formatStepsJUnit({ steps }: StepsRun): string {
  const total = (...verdicts: readonly string[]) =>
    String(steps.filter((step) => verdicts.includes(step.verdict)).length);
  const totals = {
    tests: String(steps.length),
    failures: total("failed"),
    errors: "0",
    skipped: total("not-staged", "not-run", "not-applicable"),
    time: (totalMs(steps) / 1000).toFixed(3),
  };
  const cases = steps.map((step) => testCase(step, steps));
  const suite = [`  <testsuite${attributes({ name: "steps", ...totals })}>`, ...cases, "  </testsuite>"];
  return junitDocument({ name: "keelson course steps", ...totals }, suite);
}

/** Awards one point per passed step. A step that was not staged or is not applicable has a maximum score of 0. */
export function formatStepsGradescope({ steps }: StepsRun): string {
  const tests = steps.map((step) => {
    const isNeutral = step.verdict === "not-staged" || step.verdict === "not-applicable";
    const test = gradescopeTest({
      name: `${step.name}: ${step.summary}`,
      points: [step.verdict === "passed" ? 1 : 0],
      maximum: isNeutral ? 0 : 1,
      lines: [step.verdict.replace("-", " "), ...detailLines(step, steps)],
    });
    return isNeutral ? { ...test, status: undefined } : test;
  });
  return gradescopeDocument({ output: formatTotals(steps), durationMs: totalMs(steps), tests });
}

function testCase(step: StepResult, all: readonly StepResult[]): string {
  const time = (durationMsOf(step) / 1000).toFixed(3);
  const head = attributes({ classname: "keelson.course.steps", name: step.name, time });
  const text = escapeXml(detailLines(step, all).join("\n"));
  if (step.verdict === "failed") {
    const failure = attributes({ message: step.attempt.observed ?? "", type: step.attempt.outcome });
    return `    <testcase${head}><failure${failure}>${text}</failure></testcase>`;
  }
  const skipped =
    step.verdict === "passed" ? "" : `<skipped${attributes({ message: step.verdict.replace("-", " ") })}/>`;
  return `    <testcase${head}>${skipped}<system-out>${text}</system-out></testcase>`;
}

function detailLines(step: StepResult, all: readonly StepResult[]): readonly string[] {
  if (step.verdict === "not-run") return ["An earlier step failed."];
  if (step.verdict === "not-applicable") return [step.reason];
  return explanationLines(step, all.slice(0, all.indexOf(step)));
}

function totalMs(steps: readonly StepResult[]): number {
  return steps.reduce((sum, step) => sum + durationMsOf(step), 0);
}
