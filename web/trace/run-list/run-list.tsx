// The table of runs with their verdicts and primary failure causes, and the controls for switching between runs.

import type { JSX } from "preact";
import { guessSuffix } from "../../../src/lab/explain/index.ts";
import type { Source } from "../read/source.ts";
import { sentence } from "../sentence.ts";
import { VerdictBadge, withoutFailedPrefix } from "../verdict-badge.tsx";
import type { Summary } from "./use-summaries.ts";

export interface Runs {
  readonly sources: readonly Source[];
  readonly summaries: readonly Summary[];
  /** Opens the run at an index, or returns to the table if the index is undefined. */
  readonly onChoose: (index: number | undefined) => void;
}

export function RunList(runs: Runs): JSX.Element {
  const { sources, summaries, onChoose } = runs;
  const names = uniqueRunNames(runs);
  return (
    <main class="run-list">
      <div class="headline">
        <div>
          <h1>{titleOf(runs)}</h1>
          <p class="second">Choose a run to see its messages and the steps that led to its verdict.</p>
        </div>
      </div>
      <table>
        <thead>
          <tr>
            <th scope="col">Run</th>
            <th scope="col">Verdict</th>
            <th scope="col">What failed</th>
            <th scope="col">First cause</th>
          </tr>
        </thead>
        <tbody>
          {sources.map(({ name }, index) => (
            <tr key={index}>
              <th scope="row">
                <button type="button" class="link" title={name} onClick={() => onChoose(index)}>
                  {names[index]}
                </button>
              </th>
              <Findings summary={summaries[index]} />
            </tr>
          ))}
        </tbody>
      </table>
    </main>
  );
}

function Findings({ summary }: { readonly summary: Summary | undefined }): JSX.Element {
  if (summary === undefined) {
    return (
      <td class="quiet" colSpan={3}>
        not read yet
      </td>
    );
  }
  const { verdict, failures, cause, problem, wasMachineBusy } = summary;
  return (
    <>
      <td>
        <VerdictBadge verdict={verdict} />
      </td>
      <td>
        {wasMachineBusy && <p>The machine was busy.</p>}
        {[...failures.map(withoutFailedPrefix), ...(problem === undefined ? [] : [problem])].map((text) => (
          <p key={text}>{text}</p>
        ))}
      </td>
      <td>
        {cause !== undefined && (
          <p>
            {cause.title}
            {guessSuffix(cause.reliesOnGuessedFields)}
          </p>
        )}
        {cause?.guess !== undefined && (
          <p>
            <span class="guess-mark">Guess</span> {sentence(cause.guess.mistake)}
          </p>
        )}
      </td>
    </>
  );
}

/** The controls above a single run. */
export function RunControls(
  props: Runs & { readonly chosen: number; readonly onCompare: (index: number) => void },
): JSX.Element {
  const { sources, chosen, onChoose, onCompare } = props;
  return (
    <div class="run-controls">
      <button type="button" class="button" onClick={() => onChoose(undefined)}>
        All {sources.length} runs
      </button>
      <select
        aria-label="Compare with"
        class="button"
        value=""
        onChange={(event) => onCompare(Number(event.currentTarget.value))}
      >
        <option value="">Compare with …</option>
        {uniqueRunNames(props).map(
          (name, index) =>
            index !== chosen && (
              <option key={index} value={index}>
                {name}
              </option>
            ),
        )}
      </select>
    </div>
  );
}

/** Returns a unique name for each run. Duplicates get the file name as a suffix, or else their position. */
export function uniqueRunNames({ sources, summaries }: Pick<Runs, "sources" | "summaries">): readonly string[] {
  const runs = sources.map(({ name: file }, index) => ({ file, name: summaries[index]?.name ?? file }));
  const byName = Map.groupBy(runs, ({ name }) => name);
  return runs.map(({ name, file }, index) => {
    const namesakes = byName.get(name) ?? [];
    if (namesakes.length === 1) return name;
    return `${name} (${namesakes.filter((other) => other.file === file).length === 1 ? file : index + 1})`;
  });
}

/** Returns a heading such as "17 runs: 3 failed, 13 passed, 1 without a verdict". */
function titleOf({ sources, summaries }: Runs): string {
  const count = (wanted: Summary["verdict"]): number => summaries.filter(({ verdict }) => verdict === wanted).length;
  const parts = [
    [count("failed"), "failed"],
    [count("passed"), "passed"],
    [count("not recorded"), "without a verdict"],
    [sources.length - summaries.length, "not read yet"],
  ] as const;
  const counts = parts.filter(([number]) => number > 0).map((part) => part.join(" "));
  return `${sources.length} runs: ${counts.join(", ")}`;
}
