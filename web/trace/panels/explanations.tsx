// The panel with the changes at the cursor, and their causes.
import type { JSX } from "preact";
import { changesAt, type Explanation, type Phrase, type Recording } from "../../../src/lab/explain/index.ts";
import { Causes } from "../../shared/causes.tsx";
import { PhraseText } from "../../shared/words.tsx";
import { messageRowAt } from "../event-line.ts";
import { MessagePanel } from "./message-panel.tsx";

export interface ExplanationsProps {
  readonly recording: Recording;
  readonly event: number;
  /** A description of the selected event, if any. */
  readonly line: Phrase | undefined;
  /** Undefined if the trace shows no cause. */
  readonly answer: Explanation | undefined;
  /** Whether the user asked for an explanation. If so, the panel says when there is none. */
  readonly isAsked: boolean;
  readonly goTo: (event: number) => void;
}

const CHANGES_MAX = 5;

export function Explanations({ recording, event, line, answer, isAsked, goTo }: ExplanationsProps): JSX.Element {
  const changes = event < 1 ? [] : changesAt(recording, event);
  const at = event < 1 ? 0 : recording.event(event).at;
  const row = line === undefined ? undefined : messageRowAt(recording, event);
  return (
    <div class="explanations">
      {line !== undefined && (
        <section class={row !== undefined && changes.length === 0 ? "for-readers" : undefined}>
          <h2>What changed at {(at / 1000).toFixed(3)} s</h2>
          <p aria-live="polite" class={changes.length > 0 ? "for-readers" : undefined}>
            <PhraseText phrase={line} />
          </p>
          {changes.slice(0, CHANGES_MAX).map((change, index) => (
            <p key={index}>
              <PhraseText phrase={change} />
            </p>
          ))}
        </section>
      )}
      {row !== undefined && <MessagePanel recording={recording} row={row} />}
      {answer !== undefined ? (
        <section>
          <h2>
            <PhraseText phrase={answer.question} />
          </h2>
          <Causes steps={answer.steps} withTimes goTo={goTo} />
        </section>
      ) : (
        isAsked &&
        row === undefined && (
          <section>
            <h2>Why?</h2>
            <p>The trace shows no cause up to this moment.</p>
          </section>
        )
      )}
    </div>
  );
}
