// A chain of causes as a list. Each step links to its moment.
import type { JSX } from "preact";
import type { Phrase } from "../../src/lab/explain/index.ts";
import { PhraseText } from "./words.tsx";

export interface CausesProps {
  readonly steps: readonly {
    readonly event: number;
    readonly at: number;
    readonly text: Phrase;
    readonly isBroken?: boolean;
  }[];
  readonly withTimes?: boolean;
  readonly goTo: (event: number) => void;
}

export function Causes({ steps, withTimes = false, goTo }: CausesProps): JSX.Element {
  return (
    <ol class="causes">
      {steps.map(({ event, at, text, isBroken }) => (
        <li key={event} data-broken={isBroken || undefined}>
          <button type="button" onClick={() => goTo(event)}>
            {withTimes && <span class="quiet">{(at / 1000).toFixed(3)} </span>}
            <PhraseText phrase={text} />
          </button>
        </li>
      ))}
    </ol>
  );
}
