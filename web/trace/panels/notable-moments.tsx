// The list of notable moments, as starting points in a long run.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { notableMoments, type Recording } from "../../../src/lab/explain/index.ts";
import { PhraseText } from "../../shared/words.tsx";

export interface NotableMomentsProps {
  readonly recording: Recording;
  /** Changes when the recording has grown. */
  readonly eventCount: number;
  readonly goTo: (event: number) => void;
}

export function NotableMoments({ recording, eventCount, goTo }: NotableMomentsProps): JSX.Element {
  const times = useMemo(() => notableMoments(recording), [recording, eventCount]);
  return (
    <section class="notable-moments">
      <h2>Worth a look</h2>
      {times.length === 0 && <p class="quiet">Nothing stands out: one leader at a time, and no rule broken.</p>}
      <ul>
        {times.map(({ event, at, text }) => (
          <li key={event}>
            <button type="button" onClick={() => goTo(event)}>
              <span class="quiet">{(at / 1000).toFixed(3)}</span>
              <span>
                <PhraseText phrase={text} />
              </span>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
