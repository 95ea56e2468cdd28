// The diagnosis panel next to the timeline. It separates facts proven by the trace, probe results, and guesses, which
// have a dashed frame.
import type { JSX } from "preact";
import {
  type Cause,
  guessSuffix,
  type OrderSummary,
  type Phrase,
  type Recording,
  type Story,
  type StoryStep,
  seconds,
  textWithStderr,
} from "../../../src/lab/explain/index.ts";
import { PhraseText } from "../../shared/words.tsx";
import { probeLine } from "../event-line.ts";
import { findProbePhase } from "../probes.ts";
import { sentence } from "../sentence.ts";

export interface DiagnosisPanelProps {
  readonly recording: Recording;
  /** The failure causes of a course run, most important first. Empty for a simulated run, which has only a Story. */
  readonly causes: readonly Cause[];
  readonly failureStory: Story | undefined;
  readonly goTo: (event: number) => void;
}

export function DiagnosisPanel({ recording, causes, failureStory, goTo }: DiagnosisPanelProps): JSX.Element {
  const [cause, ...others] = causes;
  const steps = cause?.steps ?? failureStory?.steps ?? [];
  const advice =
    cause === undefined ? failureStory?.toChange : cause.advice && { ...cause.advice, text: [cause.advice.text] };
  return (
    <div class="explanations">
      {steps.length > 0 && (
        <section>
          <h2>What the trace {cause?.reliesOnGuessedFields ? "suggests" : "proves"}</h2>
          <Steps steps={steps} goTo={goTo} />
        </section>
      )}
      {cause?.stderr !== undefined && (
        <section>
          <h2>Last lines of stderr</h2>
          <pre>{cause.stderr.join("\n")}</pre>
        </section>
      )}
      {cause?.guess !== undefined ? (
        <section class="guess">
          <h2>
            <span class="guess-mark">Guess</span> {sentence(cause.guess.mistake)}
          </h2>
          <p class="quiet">{sentence(cause.guess.evidence)}</p>
          {advice !== undefined && <Advice heading="If so, change this" {...advice} />}
          <p class="quiet">To check: {cause.guess.check}.</p>
        </section>
      ) : (
        advice !== undefined && (
          <section>
            <Advice heading="What to change" {...advice} />
          </section>
        )
      )}
      {cause !== undefined && <Candidates cause={cause} />}
      <Probes recording={recording} />
      {others.length > 0 && (
        <section>
          <h2>Also in this run</h2>
          {others.map((other) => (
            <details key={other.text}>
              <summary>
                {other.title}
                {guessSuffix(other.reliesOnGuessedFields)}
              </summary>
              <p class="lines">{textWithStderr(other)}</p>
              <Steps steps={other.steps} goTo={goTo} />
            </details>
          ))}
        </section>
      )}
      {failureStory?.toSeeMore !== undefined && (
        <section>
          <details>
            <summary>See the replicas’ own state, too</summary>
            <p class="quiet">
              <PhraseText phrase={failureStory.toSeeMore.text} />
            </p>
            <pre>{failureStory.toSeeMore.program}</pre>
          </details>
        </section>
      )}
    </div>
  );
}

function Steps({
  steps,
  goTo,
}: {
  readonly steps: readonly StoryStep[];
  readonly goTo: (event: number) => void;
}): JSX.Element {
  return (
    <ol class="steps">
      {steps.map(({ event, at, text, isBroken, rule }, index) => (
        <li key={index} data-broken={isBroken || undefined}>
          <button type="button" title={`Show ${seconds(at)}`} onClick={() => goTo(event)}>
            <PhraseText phrase={text} />
            {rule !== undefined && <span class="quiet"> {rule}</span>}
          </button>
        </li>
      ))}
    </ol>
  );
}

function Advice({
  heading,
  text,
  rule,
}: {
  readonly heading: string;
  readonly text: Phrase;
  readonly rule?: string;
}): JSX.Element {
  return (
    <p class="advice">
      <strong>{heading}:</strong> <PhraseText phrase={text} /> {rule !== undefined && <span class="quiet">{rule}</span>}
    </p>
  );
}

function Candidates({ cause: { certainty, candidates } }: { readonly cause: Cause }): JSX.Element | null {
  if (certainty !== "unknown" && candidates.length === 0) return null;
  return (
    <section class="guess">
      <h2>{certainty === "unknown" ? "Not enough evidence to identify the bug" : "Other possible causes"}</h2>
      {candidates.map(({ kind, mistake, check }) => (
        <p key={kind} class="candidate">
          {sentence(mistake)} <span class="quiet">To check: {check}.</span>
        </p>
      ))}
    </section>
  );
}

function Probes({ recording }: { readonly recording: Recording }): JSX.Element | null {
  const probes = findProbePhase(recording)?.probes;
  if (probes === undefined) return null;
  return (
    <section>
      <details open={probes.length <= 2}>
        <summary>
          <strong>
            {probes.length} {probes.length === 1 ? "probe" : "probes"} after the run
          </strong>
        </summary>
        <p class="quiet">Keys were read again on a healed network. That does not change the verdict.</p>
        {probes.map((probe) => (
          <p key={probe.key}>
            <PhraseText phrase={probeLine(probe)} />
          </p>
        ))}
      </details>
    </section>
  );
}

/** Shows the only legal order of the operations, followed by the operation that cannot be linearized. */
export function OrderStrip({ order }: { readonly order: OrderSummary }): JSX.Element {
  const { operations, misfit, reason } = order;
  return (
    <div class="order">
      <span class="quiet">Legal order</span>
      <p>
        {operations.map(({ operation, text }) => (
          <span key={operation}>
            <span class="step">
              <PhraseText phrase={text} />
            </span>{" "}
            →{" "}
          </span>
        ))}
        <span class="step misfit">
          <span aria-hidden="true">✕ </span>
          <PhraseText phrase={misfit.text} />
        </span>{" "}
        <PhraseText phrase={reason} />
      </p>
    </div>
  );
}
