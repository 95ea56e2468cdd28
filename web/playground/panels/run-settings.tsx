// The panel with a run's initial settings, and the buttons that save and open it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { SIZES } from "../plan.ts";
import type { Playground } from "../playground.ts";

export interface RunFiles {
  readonly save: () => void;
  readonly open: (file: File) => void;
}

export function RunSettingsPanel({
  playground,
  files,
}: {
  readonly playground: Playground;
  readonly files: RunFiles;
}): JSX.Element {
  const { seed, size } = playground.plan;
  // Playback renders every frame, which would reset a field whose text is not in the state.
  const [typedSeed, setTypedSeed] = useState<string>();
  const startRun = (change: { readonly seed?: string; readonly size?: number }) => {
    setTypedSeed(undefined);
    playground.open({ seed, size, acts: [], hasWriter: true, ...change }, 0);
    playground.isPlaying = true;
  };
  return (
    <section class="this-run">
      <h2>Another run</h2>
      <div class="choices">
        <select
          aria-label="Members"
          value={size}
          onChange={({ currentTarget }) => startRun({ size: Number(currentTarget.value) })}
        >
          {SIZES.map((each) => (
            <option key={each} value={each}>
              {each} members
            </option>
          ))}
        </select>
        <label>
          seed{" "}
          <input
            value={typedSeed ?? seed}
            maxLength={20}
            size={5}
            onInput={({ currentTarget }) => setTypedSeed(currentTarget.value)}
            onBlur={() => setTypedSeed(undefined)}
            onChange={({ currentTarget }) => startRun({ seed: currentTarget.value.trim() || "1" })}
          />
        </label>
      </div>
      <div class="choices">
        <button type="button" class="button" onClick={files.save}>
          Save as scenario
        </button>
        <label class="button file">
          Open
          <input
            type="file"
            class="for-readers"
            onChange={({ currentTarget }) => {
              const file = currentTarget.files?.[0];
              if (file !== undefined) files.open(file);
              currentTarget.value = "";
            }}
          />
        </label>
      </div>
    </section>
  );
}
