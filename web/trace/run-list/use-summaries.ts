// Summaries of several runs. The traces are read one at a time in the background, and only their summaries stay in
// memory.
import { useEffect, useState } from "preact/hooks";
import { type Cause, type Diagnosis, plainText, type Recording, story } from "../../../src/lab/explain/index.ts";
import { diagnosisOf, runName } from "../outcome.ts";
import { type Progress, readTrace } from "../read/read-trace.ts";
import type { Source } from "../read/source.ts";

export interface Summary extends Pick<Diagnosis, "verdict" | "failures"> {
  readonly name: string;
  readonly wasMachineBusy: boolean;
  /** The primary failure cause, as shown on the run's own page. */
  readonly cause: Pick<Cause, "title" | "guess" | "reliesOnGuessedFields"> | undefined;
  /** Why the file could not be read to its end. */
  readonly problem: string | undefined;
}

/** Returns the summaries loaded so far, in the order of `sources`. A single source is not summarized. */
export function useSummaries(sources: readonly Source[]): readonly Summary[] {
  const [summaries, setSummaries] = useState<readonly Summary[]>([]);
  useEffect(() => {
    const controller = new AbortController();
    const readAll = async (): Promise<void> => {
      for (const source of sources) {
        const { recording, progress } = await read(source, controller.signal);
        if (controller.signal.aborted) return;
        const summary = summaryOf(recording, progress, source);
        setSummaries((before) => [...before, summary]);
      }
    };
    setSummaries([]);
    if (sources.length > 1) void readAll();
    return () => controller.abort();
  }, [sources]);
  return summaries;
}

function read(source: Source, signal: AbortSignal): Promise<{ recording: Recording; progress: Progress }> {
  return new Promise((resolve) => {
    const recording = readTrace(source, {
      signal,
      onProgress: (progress) => {
        if (progress.state !== "reading") resolve({ recording, progress });
      },
    });
  });
}

function summaryOf(recording: Recording, progress: Progress, source: Source): Summary {
  const { verdict = "not recorded", failures = [], causes = [], busyMachine } = diagnosisOf(recording, progress) ?? {};
  const failureStory = verdict !== "passed" && causes.length === 0 ? story(recording) : undefined;
  const { damage, problem = damage && `Corrupt at line ${damage.line.toLocaleString("en")}: ${damage.reason}.` } =
    progress;
  const cause = causes[0] ?? (failureStory && { title: plainText(failureStory.title) });
  return {
    name: runName(recording, source),
    wasMachineBusy: busyMachine !== undefined,
    verdict,
    failures,
    cause,
    problem,
  };
}
