// A run's diagnosis as lines of text, in the one order that every report uses: what failed the run, then why.
import type { Paint } from "../../platform/terminal/index.ts";
import { escapeControls } from "../log/index.ts";
import type { RunResult } from "../runner/result/result.ts";

/** The parts of a result that the diagnosis gave. */
export type Diagnosed = Pick<RunResult, "passed" | "failures" | "causes">;

/** For a terminal: all failures, the numbered causes, and the command that shows the first. */
export function diagnosisLines({ passed, failures = [], causes = [] }: Diagnosed, paint: Paint): readonly string[] {
  const command = causes[0]?.command;
  return [
    ...(failures.length === 0 ? [] : [paint("strong", "what failed:")]),
    ...failures.map((failure) => hanging("- ", failure)),
    ...(causes.length === 0 ? [] : [paint("strong", passed ? "to improve:" : "why:")]),
    ...causes.map(({ text }, index) => hanging(`${index + 1}. `, text)),
    ...(command === undefined ? [] : [`see: ${command}`]),
  ];
}

/** For a report's file: each failure behind a dash, and each cause behind a label. */
export function labelledLines({ failures = [], causes = [] }: Diagnosed, indent = ""): readonly string[] {
  return [
    ...failures.map((failure) => hanging(`${indent}- `, failure)),
    ...causes.map(({ text }) => hanging(`${indent}why: `, text)),
  ];
}

/** A text behind a label, with its further lines indented as far. Replicas choose parts of it, so control characters are escaped. */
export function hanging(label: string, text: string): string {
  return (
    label +
    text
      .split("\n")
      .map(escapeControls)
      .join(`\n${" ".repeat(label.length)}`)
  );
}
