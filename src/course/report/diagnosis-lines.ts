// A run's diagnosis as lines of text, in the one order that every report uses: what failed the run, then why.
import { textWithStderr } from "../../lab/explain/index.ts";
import type { Paint } from "../../platform/terminal/index.ts";
import { escapeControls } from "../log/index.ts";
import type { RunResult } from "../runner/result/result.ts";

/** The parts of a result that the diagnosis gave. */
export type Diagnosed = Pick<RunResult, "passed" | "busyMachine" | "failures" | "causes">;

/** The notice of a busy machine, which every report shows before the rest of the diagnosis. */
export function busyLines({ busyMachine }: Pick<Diagnosed, "busyMachine">, indent = ""): readonly string[] {
  return busyMachine === undefined ? [] : [hanging(indent, busyMachine.text)];
}

/** The same notice for several runs. */
export function busyRunsLines(runs: readonly Diagnosed[]): readonly string[] {
  const busy = runs.filter(({ busyMachine }) => busyMachine !== undefined).length;
  if (busy === 0) return [];
  return [
    `The machine was busy in ${busy} of ${runs.length} runs. Load can cause elections, slow answers and messages before a hello.`,
  ];
}

/** For a terminal: a busy machine, all failures, the numbered causes, and the command that shows the first. */
export function diagnosisLines(run: Diagnosed, paint: Paint): readonly string[] {
  const { passed, failures = [], causes = [] } = run;
  const command = causes[0]?.command;
  return [
    ...busyLines(run).map((line) => paint("fair", line)),
    ...(failures.length === 0 ? [] : [paint("strong", "what failed:")]),
    ...failures.map((failure) => hanging("- ", failure)),
    ...(causes.length === 0 ? [] : [paint("strong", passed ? "to improve:" : "why:")]),
    ...causes.map((cause, index) => hanging(`${index + 1}. `, textWithStderr(cause))),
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

/**
 * A text behind a label, with its further lines indented as far. Replicas choose parts of it, so control characters are
 * escaped.
 */
export function hanging(label: string, text: string): string {
  return (
    label +
    text
      .split("\n")
      .map(escapeControls)
      .join(`\n${" ".repeat(label.length)}`)
  );
}
