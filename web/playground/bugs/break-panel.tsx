// The "Break it" panel. It injects a well-known Raft bug, plays a run in which the bug causes a visible failure, and
// can switch to the same run without the bug.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { relativeTime } from "../panels/relative-time.ts";
import type { Plan } from "../plan.ts";
import type { Playground } from "../playground.ts";
import {
  comparedBugOf,
  type Demonstration,
  demonstrationOf,
  demonstrations,
  lastStepTime,
  type Step,
  stepsOf,
} from "./demonstrations.ts";
import { plantedBugNamed } from "./planted-bugs.ts";

interface PanelProps {
  readonly playground: Playground;
  readonly close: () => void;
}

export function BreakPanel({ playground, close }: PanelProps): JSX.Element {
  const { plan } = playground;
  const [isListing, setListing] = useState(false);
  const compared = comparedBugOf(plan);
  const shown = demonstrations.find(({ bug }) => bug === compared);
  if (shown !== undefined && !isListing)
    return <Run playground={playground} close={close} shown={shown} back={() => setListing(true)} />;
  return (
    <section class="break" aria-label="Break it">
      <h2>Break it</h2>
      <p class="quiet">Inject a well-known bug into Raft and see what goes wrong.</p>
      <div class="answers">
        {demonstrations.map((each) => (
          <button
            key={each.bug}
            type="button"
            class="button"
            onClick={() => {
              setListing(false);
              play(playground, each, { hasBug: true });
            }}
          >
            {plantedBugNamed(each.bug)?.title}
            <span class="quiet consequence">ends in {each.harm}</span>
          </button>
        ))}
      </div>
      <button type="button" class="button plain" onClick={close}>
        Close
      </button>
    </section>
  );
}

/** Shows one demonstration. */
function Run({
  playground,
  close,
  shown,
  back,
}: PanelProps & { readonly shown: Demonstration; readonly back: () => void }): JSX.Element {
  const hasBug = playground.plan.bug !== undefined;
  // The captions apply only to the unmodified run.
  const isScripted = demonstrationOf(playground.plan) === shown;
  const switchTo = (isOn: boolean) => {
    // At the end of one run, the other one is shown at its end, too.
    const isAtEnd = isScripted && playground.at >= lastStepTime(shown, hasBug);
    playground.isPlaying = false;
    playground.open(withBug(playground.plan, shown.bug, isOn), isAtEnd ? lastStepTime(shown, isOn) : playground.at);
  };
  return (
    <section class="break" aria-label="Break it">
      <h2>
        {plantedBugNamed(shown.bug)?.title} <span class="quiet">{plantedBugNamed(shown.bug)?.rule}</span>
      </h2>
      <div class="switch">
        {[true, false].map((isOn) => (
          <button
            key={`${isOn}`}
            type="button"
            class="button"
            aria-pressed={isOn === hasBug}
            onClick={() => switchTo(isOn)}
          >
            {isOn ? "With the bug" : "Without it"}
          </button>
        ))}
      </div>
      {isScripted ? (
        <Steps playground={playground} steps={stepsOf(shown, hasBug)} />
      ) : (
        <p class="quiet">
          This run differs from the prepared run. Switching the bug on or off keeps your faults and requests.
        </p>
      )}
      <div class="choices">
        <button type="button" class="button" onClick={() => play(playground, shown, { hasBug })}>
          {isScripted ? "Replay" : "Prepared run"}
        </button>
        <button type="button" class="button" onClick={back}>
          Another bug
        </button>
        <button type="button" class="button plain" onClick={close}>
          Close
        </button>
      </div>
    </section>
  );
}

function Steps({
  playground,
  steps,
}: {
  readonly playground: Playground;
  readonly steps: readonly Step[];
}): JSX.Element {
  const current = steps.findLastIndex(([at]) => at <= playground.at);
  const goTo = (at: number) => {
    playground.isPlaying = false;
    playground.goTo(at);
  };
  return (
    <ol class="happenings steps">
      {steps.map(([at, text], index) => (
        <li key={at} data-time={relativeTime(index, current)} aria-current={index === current || undefined}>
          <button type="button" class="happening" onClick={() => goTo(at)}>
            <span class="at">{index + 1}</span>
            <span>{text}</span>
          </button>
        </li>
      ))}
    </ol>
  );
}

function withBug({ bug, disabledBug, ...plan }: Plan, name: string, isOn: boolean): Plan {
  return isOn ? { ...plan, bug: name } : { ...plan, disabledBug: name };
}

/** Plays from the start to the last step. With reduced motion, it jumps there. */
function play(playground: Playground, demonstration: Demonstration, { hasBug }: { readonly hasBug: boolean }): void {
  const prefersReducedMotion = matchMedia("(prefers-reduced-motion: reduce)").matches;
  const end = lastStepTime(demonstration, hasBug);
  playground.isPlaying = false;
  playground.open(withBug(demonstration.plan, demonstration.bug, hasBug), prefersReducedMotion ? end : 0);
  if (!prefersReducedMotion) playground.playUntil(end);
}
