// The playback controls: play, step, speed, and jumps to the next election, commit or violation.
import type { JSX } from "preact";
import type { SeekTarget } from "../navigation.ts";
import { type Playground, SPEEDS } from "../playground.ts";

const GOALS: readonly (readonly [key: string, goal: SeekTarget])[] = [
  ["E", "election"],
  ["C", "commit"],
  ["V", "violation"],
];

export function Controls({ playground }: { readonly playground: Playground }): JSX.Element {
  const { at, speed, isPlaying, simulatingMs } = playground;
  return (
    <div class="controls">
      <button type="button" class="button icon back" aria-label="Step back" onClick={() => playground.step(-1)}>
        <Icon path="M9 2L4 7l5 5" />
        <span class="word">Back</span>
      </button>
      <button
        type="button"
        class="button icon main play"
        aria-label={isPlaying ? "Pause" : "Play"}
        onClick={() => playground.togglePlay()}
      >
        {isPlaying ? <Icon path="M4 2v10M10 2v10" width={2.5} /> : <Icon path="M3 1.5v11l9.5-5.5z" isFilled />}
        <span class="word">{isPlaying ? "Pause" : "Play"}</span>
      </button>
      <button type="button" class="button icon step" aria-label="Step forward" onClick={() => playground.step(1)}>
        <span class="word">Step</span>
        <Icon path="M5 2l5 5-5 5" />
      </button>
      <span class="clock">{(at / 1000).toFixed(3)} s</span>
      <label class="speed">
        Speed{" "}
        <select
          value={speed}
          onChange={({ currentTarget }) => {
            playground.speed = Number(currentTarget.value);
            playground.goTo(playground.at);
          }}
        >
          {SPEEDS.map((each) => (
            <option key={each} value={each}>
              {each === 1 ? "1" : `1/${1 / each}`}
            </option>
          ))}
        </select>
      </label>
      <Simulating ms={simulatingMs} />
      <div class="goals">
        <span class="quiet">Next</span>
        {GOALS.map(([key, goal]) => (
          <button key={goal} type="button" class="goal" onClick={() => playground.seek(goal, 1)}>
            <kbd>{key}</kbd> {goal}
          </button>
        ))}
      </div>
    </div>
  );
}

/** The stylesheet delays this indicator, so that it appears only during a noticeable wait. */
function Simulating({ ms }: { readonly ms: number | undefined }): JSX.Element | null {
  return ms === undefined ? null : <span class="quiet simulating">Simulating: {(ms / 1000).toFixed(1)} s</span>;
}

function Icon({
  path,
  width = 2,
  isFilled = false,
}: {
  readonly path: string;
  readonly width?: number;
  readonly isFilled?: boolean;
}): JSX.Element {
  return (
    <svg width="14" height="14" viewBox="0 0 14 14" aria-hidden="true">
      <path
        d={path}
        fill={isFilled ? "currentColor" : "none"}
        stroke={isFilled ? "none" : "currentColor"}
        stroke-width={width}
      />
    </svg>
  );
}
