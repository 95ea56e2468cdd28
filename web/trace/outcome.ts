// The display name and the verdict of a run. The verdict always comes from `diagnose`.
import { type Diagnosis, diagnose, type Recording } from "../../src/lab/explain/index.ts";
import type { Progress } from "./read/read-trace.ts";
import type { Source } from "./read/source.ts";

/** Returns a name such as "crash-3, seed 1", or the file name if the trace has not provided one. */
export function runName({ run, isCourseStep }: Recording, source: Source): string {
  // A step's seed ends with the name of its attempt, as in "1/elect-2".
  const step = isCourseStep ? /^(.*)\/(.+)$/.exec(run?.seed ?? "") : null;
  const [, seed = run?.seed, name = run?.name] = step ?? [];
  return [name !== "simulate" && name, seed && `seed ${seed}`].filter(Boolean).join(", ") || source.name;
}

/** Diagnoses the run, or returns undefined while loading. A partial trace can prove a failure, but not a pass. */
export function diagnosisOf(recording: Recording, { state }: Progress): Diagnosis | undefined {
  if (state === "reading") return undefined;
  const diagnosis = diagnose(recording);
  const isIncompletePass = state !== "complete" && diagnosis.verdict === "passed";
  return isIncompletePass ? { ...diagnosis, verdict: "not recorded" } : diagnosis;
}
