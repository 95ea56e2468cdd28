// Formats step results for the terminal: checklist lines, failure explanations and totals.
// A step is "staged" once the tester has confirmed that its scenario occurred.
import { count, listText } from "../../lab/explain/index.ts";
import type { Paint, Style } from "../../platform/terminal/index.ts";
import { failedAfterSetup } from "../steps/attempt.ts";
import { STEPS } from "../steps/catalogue/index.ts";
import { protocolOf, stepsFor } from "../steps/protocols.ts";
import { adviceForAttempt, hasSymptom, withholdsAdvice } from "../steps/step.ts";
import { type CompletedStep, durationMsOf, isCompleted, type StepResult } from "../steps/step-result.ts";
import { UNDETECTED_BUGS, UNTESTED_REQUESTS, UNTESTED_SCENARIOS } from "../steps/untested.ts";
import { hangingIndent } from "./diagnosis-lines.ts";
import { wrap } from "./tables.ts";

/** A labelled part of an explanation. */
type Section = readonly [label: string, text: string];

const VERDICTS: Readonly<Record<StepResult["verdict"], { label: string; words: string; style: Style }>> = {
  passed: { label: "pass", words: "passed", style: "good" },
  failed: { label: "FAILED", words: "failed", style: "bad" },
  "not-staged": { label: "not staged", words: "not staged", style: "fair" },
  "not-run": { label: "not run", words: "not run", style: "faint" },
  "not-applicable": { label: "n/a", words: "not applicable", style: "faint" },
};

const VERDICT_WIDTH = 12;
const NAME_WIDTH = Math.max(...STEPS.map(({ name }) => name.length)) + 1;
const TEXT_WIDTH = 88;

/** A step's line in the checklist. */
export function checklistLine(result: StepResult, paint: Paint): string {
  const { label, style } = VERDICTS[result.verdict];
  const time = `${(durationMsOf(result) / 1000).toFixed(1).padStart(5)} s`;
  const head = `${paint(style, label.padEnd(VERDICT_WIDTH))}${result.name.padEnd(NAME_WIDTH)}`;
  if (result.verdict === "not-applicable") return `${head}${" ".repeat(time.length)}  not applicable: ${result.reason}`;
  return `${head}${time}  ${result.summary}`;
}

/** The line of a step that is still running. */
export function progressLine(name: string, activity: string): string {
  return `${"...".padEnd(VERDICT_WIDTH)}${name.padEnd(NAME_WIDTH)} ${activity}`;
}

/** Returns the explanation shown below a step's checklist line. Omits notes already shown for `earlier` results. */
export function explanationLines(result: CompletedStep, earlier: readonly StepResult[]): readonly string[] {
  const notes = notesOf(result, earlier).map((note): Section => ["note", note]);
  const { reword } = protocolOf(result);
  const format = ([label, text]: Section) => formatSection(label, wrap(reword(text), TEXT_WIDTH));
  if (result.verdict === "passed") return notes.map(format);
  const { stderr, directory } = result.attempt;
  return [
    ...evidenceSections(result).map(format),
    // The replica's own output is neither reworded nor wrapped.
    ...(stderr === undefined ? [] : [formatSection("stderr", stderr.join("\n"))]),
    ...[...notes, ...adviceSections(result, earlier)].map(format),
    formatSection("logs", directory),
    formatSection("again", result.replay),
  ];
}

/** Returns totals such as "7 of 23 steps passed, 1 failed, 15 not run." The 23 excludes inapplicable steps. */
export function formatTotals(results: readonly StepResult[]): string {
  const total = (verdict: StepResult["verdict"]) => results.filter((result) => result.verdict === verdict).length;
  const others = (["failed", "not-staged", "not-run", "not-applicable"] as const).filter(
    (verdict) => total(verdict) > 0,
  );
  const parts = others.map((verdict) => `${total(verdict)} ${VERDICTS[verdict].words}`);
  const applicable = results.length - total("not-applicable");
  return `${[`${total("passed")} of ${count(applicable, "step")} passed`, ...parts].join(", ")}.`;
}

/** Lists the rules that remain untested. Returns no lines unless all steps ran without a failure. */
export function untestedLines(results: readonly StepResult[]): readonly string[] {
  const judged = results.filter(isCompleted);
  const [first] = judged;
  if (first === undefined || results.length < STEPS.length || judged.some(({ verdict }) => verdict === "failed"))
    return [];
  const unstaged = judged.filter(({ verdict }) => verdict === "not-staged").map(({ name }) => name);
  const texts = [
    ...(unstaged.length === 0 ? [] : [`The rules of the steps that were not staged: ${listText(unstaged)}.`]),
    ...(first.protocol === "maelstrom" ? [UNTESTED_REQUESTS] : []),
    UNTESTED_SCENARIOS,
  ];
  const item = (text: string) => hangingIndent("- ", wrap(protocolOf(first).reword(text), TEXT_WIDTH));
  return ["", "Still untested:", ...texts.map(item), "These bugs are known to pass:", ...UNDETECTED_BUGS.map(item)];
}

/** Returns the sections for the trace evidence, the scenario and the observed behaviour. */
function evidenceSections({ attempt: { staged, observed = "", proof } }: CompletedStep): readonly Section[] {
  return [
    ...(proof === undefined ? [] : [["trace", proof] as const]),
    ["staged", staged.length === 0 ? "Five replicas were started." : staged.join("\n")],
    ...(observed === proof ? [] : [["saw", observed] as const]),
  ];
}

function adviceSections(result: CompletedStep, earlier: readonly StepResult[]): readonly Section[] {
  const { verdict, attempt, otherAttempts, rule, stricter, lesson } = result;
  if (verdict === "not-staged") {
    const attempts = count(otherAttempts.length + 1, "attempt");
    return [
      ["verdict", `${attempts} gave no verdict, so this rule is untested: ${rule}`],
      attempt.otherAdvice === undefined
        ? ["check", `To check the rule by hand: ${result.advice}`]
        : ["next", attempt.otherAdvice],
    ];
  }
  if (withholdsAdvice(result, attempt)) {
    const problem = attempt.outcome === "exited" ? "the cause of the exit" : "the invalid message";
    return [["verdict", `The step could not finish. Fix ${problem} first.`]];
  }
  const next = attempt.otherAdvice === undefined ? [] : [["next", attempt.otherAdvice] as const];
  if (next.length > 0 && (attempt.proof !== undefined || attempt.reachedTest)) return next;
  const cautions = earlierStepCautions(result, earlier);
  if (!failedAfterSetup(attempt))
    return [
      ["verdict", "The replicas failed before the scenario could be set up. Fix that first."],
      ...next,
      ...cautions,
    ];
  return [
    ["rule", rule],
    ["next", adviceForAttempt(result, attempt)],
    ...cautions,
    ...(stricter === undefined
      ? []
      : [["grader", `This step is stricter than the course's grader. ${stricter}`] as const]),
    ...(lesson === undefined ? [] : [["lesson", `"${lesson}", in keelson playground`] as const]),
  ];
}

/**
 * Warns that a failure may be caused by an earlier step's rule. The warning appears if an earlier step failed, or if
 * the symptom is atypical and some earlier steps have not passed.
 */
function earlierStepCautions(current: CompletedStep, earlier: readonly StepResult[]): readonly Section[] {
  const steps = stepsFor(current).filter(({ notApplicable }) => notApplicable === undefined);
  const before = steps.slice(
    0,
    steps.findIndex((step) => step.name === current.name),
  );
  const verdictOf = (step: { name: string }) => earlier.find((result) => result.name === step.name)?.verdict;
  const failed = before.filter((step) => verdictOf(step) === "failed").map((step) => step.name);
  if (failed.length > 0) return [["caution", `This may be caused by the failure of ${listText(failed)}.`]];
  const isTypical = failedAfterSetup(current.attempt) && hasSymptom(current, current.attempt);
  if (isTypical || before.every((step) => verdictOf(step) === "passed")) return [];
  return [["caution", "The cause may also be the rule of an earlier step, which this run has not tested."]];
}

function notesOf(
  { verdict, attempt, otherAttempts }: CompletedStep,
  earlier: readonly StepResult[],
): readonly string[] {
  const stuck = verdict === "failed" ? undefined : otherAttempts.find(({ outcome }) => outcome === "stuck");
  // Notes of one kind differ only in their replicas and times.
  const kindOf = (note: string) => note.replace(/\d+/g, "");
  const shownKinds = earlier.flatMap((result) => (isCompleted(result) ? result.attempt.notes.map(kindOf) : []));
  return [
    ...(attempt.exception === undefined ? [] : [attempt.exception]),
    ...attempt.notes.filter((note) => !shownKinds.includes(kindOf(note))),
    ...(stuck === undefined ? [] : [`One attempt made no progress: ${stuck.observed} Its logs: ${stuck.directory}`]),
  ];
}

function formatSection(label: string, text: string): string {
  return hangingIndent(`  ${label}:`.padEnd(VERDICT_WIDTH), text);
}
