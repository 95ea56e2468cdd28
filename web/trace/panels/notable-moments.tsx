// Where to begin in a long run.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type Recording, worthALook } from "../../../src/lab/explain/index.ts";
import { Words } from "../../shared/words.tsx";

export interface WorthALookProps {
  readonly recording: Recording;
  /** Changes when the recording has grown. */
  readonly eventCount: number;
  readonly goTo: (event: number) => void;
}

export function WorthALook({ recording, eventCount, goTo }: WorthALookProps): JSX.Element {
  const times = useMemo(() => worthALook(recording), [recording, eventCount]);
  return (
    <section class="worth-a-look">
      <h2>Worth a look</h2>
      {times.length === 0 && <p class="quiet">Nothing stands out: one leader at a time, and no rule broken.</p>}
      <ul>
        {times.map(({ event, at, text }) => (
          <li key={event}>
            <button type="button" onClick={() => goTo(event)}>
              <span class="quiet">{(at / 1000).toFixed(3)}</span>
              <span>
                <Words phrase={text} />
              </span>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
