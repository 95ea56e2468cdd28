// The transcript of a program's run, and the differences between two transcripts.
//
// A transcript is a list of steps. Each is a line "> NAME", and then its result. The last step is the exit status:
//
//   > getKey of a missing key
//   undefined
//   > exit status
//   0
import type { Outcome } from "../support/run-program.ts";

/** The result of a step that a run never reached. */
const NOT_REACHED = "(not reached)";

/** A step whose result differs between two transcripts. */
export interface Change {
  readonly step: string;
  readonly was: string;
  readonly is: string;
}

export function transcriptOf({ stdout, status }: Outcome): string {
  return `${stdout}> exit status\n${status}\n`;
}

/** The result of each step by its name. A name that is repeated gets a number: "NAME (2)". */
export function stepsOf(transcript: string): ReadonlyMap<string, string> {
  const [before = "", ...printed] = transcript.split(/^> /m);
  const steps = new Map(before === "" ? [] : [["before the first step", before]]);
  for (const text of printed) {
    const [name = "", ...lines] = text.replace(/\n$/, "").split("\n");
    let unique = name;
    for (let count = 2; steps.has(unique); count++) unique = `${name} (${count})`;
    steps.set(unique, lines.join("\n"));
  }
  return steps;
}

/** The steps whose results differ, or that only one of the runs has. */
export function changesBetween(earlier: string, later: string): readonly Change[] {
  const [was, is] = [stepsOf(earlier), stepsOf(later)];
  return [...new Set([...was.keys(), ...is.keys()])]
    .map((step) => ({ step, was: was.get(step) ?? NOT_REACHED, is: is.get(step) ?? NOT_REACHED }))
    .filter((change) => change.was !== change.is);
}
