// Formats a run's diagnosis. Every report lists the failures first, and then their causes.
import { textWithStderr } from "../../lab/explain/index.ts";
import type { Paint } from "../../platform/terminal/index.ts";
import { escapeControls } from "../log/index.ts";
import type { RunResult } from "../runner/result/result.ts";

/** The diagnosis fields of a run result. */
export type RunDiagnosis = Pick<RunResult, "passed" | "busyMachine" | "failures" | "causes">;

/** Returns the warning about an overloaded machine, if any. Reports show it before the rest of the diagnosis. */
export function loadWarningLines({ busyMachine }: Pick<RunDiagnosis, "busyMachine">, indent = ""): readonly string[] {
  return busyMachine === undefined ? [] : [hangingIndent(indent, busyMachine.text)];
}

/** Returns a single overloaded-machine warning for several runs. */
export function loadSummaryLines(runs: readonly RunDiagnosis[]): readonly string[] {
  const busy = runs.filter(({ busyMachine }) => busyMachine !== undefined).length;
  if (busy === 0) return [];
  return [
    `The machine was busy in ${busy} of ${runs.length} runs. ` +
      "High load can cause elections, slow responses and late hello messages.",
  ];
}

/**
 * Formats the diagnosis for a terminal: the load warning, the failures, the numbered causes, and a command that shows
 * the first cause.
 */
export function diagnosisLines(run: RunDiagnosis, paint: Paint): readonly string[] {
  const { passed, failures = [], causes = [] } = run;
  const command = causes[0]?.command;
  return [
    ...loadWarningLines(run).map((line) => paint("fair", line)),
    ...(failures.length === 0 ? [] : [paint("strong", "what failed:")]),
    ...failures.map((failure) => hangingIndent("- ", failure)),
    ...(causes.length === 0 ? [] : [paint("strong", passed ? "to improve:" : "why:")]),
    ...causes.map((cause, index) => hangingIndent(`${index + 1}. `, textWithStderr(cause))),
    ...(command === undefined ? [] : [`see: ${command}`]),
  ];
}

/** Formats the diagnosis for a report file. Failures are prefixed with "- " and causes with "why: ". */
export function labelledLines({ failures = [], causes = [] }: RunDiagnosis, indent = ""): readonly string[] {
  return [
    ...failures.map((failure) => hangingIndent(`${indent}- `, failure)),
    ...causes.map(({ text }) => hangingIndent(`${indent}why: `, text)),
  ];
}

/**
 * Prefixes `text` with `label` and gives it a hanging indent. Escapes control characters, because parts of the text
 * come from replicas.
 */
export function hangingIndent(label: string, text: string): string {
  return (
    label +
    text
      .split("\n")
      .map(escapeControls)
      .join(`\n${" ".repeat(label.length)}`)
  );
}
