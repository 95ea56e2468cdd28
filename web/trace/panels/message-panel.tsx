// The panel for one message: its route, its outcome, and every field that the trace has.
import type { JSX } from "preact";
import { OUTCOME, type Recording, seconds } from "../../../src/lab/explain/index.ts";
import type { JsonValue, SendEvent } from "../../../src/lab/trace/index.ts";
import { describeDrop } from "../event-line.ts";

export interface MessagePanelProps {
  readonly recording: Recording;
  /** A row of `recording.messages`. */
  readonly row: number;
}

export function MessagePanel({ recording, row }: MessagePanelProps): JSX.Element | null {
  const send = recording.sendOf(row);
  if (send === undefined) return null;
  return (
    <section class="message">
      <h2>
        <code>{send.message}</code> from {send.from} to {send.to}
      </h2>
      <p class="quiet">
        Sent at {seconds(send.at)}; {outcomeText(recording, row)}.
      </p>
      <dl>
        {fieldsOf(send).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <Value value={value} />
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

/** Longer lists and objects are folded. */
const INLINE_MAX = 30;

function Value({ value }: { readonly value: JsonValue }): JSX.Element {
  const text = JSON.stringify(value);
  if (typeof value !== "object" || value === null || text.length <= INLINE_MAX) return <>{text}</>;
  const size = Object.keys(value).length;
  return (
    <details>
      <summary>{`${size} ${Array.isArray(value) ? "item" : "field"}${size === 1 ? "" : "s"}`}</summary>
      <pre>{JSON.stringify(value, undefined, 1)}</pre>
    </details>
  );
}

/** The fields of the message's body or, without a body, the metadata that the trace has. */
function fieldsOf({ body, term, summary, bytes }: SendEvent): readonly (readonly [string, JsonValue])[] {
  const hasFields = typeof body === "object" && body !== null && !Array.isArray(body);
  return Object.entries<JsonValue | undefined>(hasFields ? { ...body } : { term, summary, bytes, body }).flatMap(
    ([name, value]) => (value === undefined ? [] : [[name, value] as const]),
  );
}

function outcomeText(recording: Recording, row: number): string {
  const { outcome, ended } = recording.messages;
  if (outcome.values[row] === OUTCOME.inFlight) return "still in flight at the end of the trace";
  const end = recording.event(ended.values[row] ?? 1);
  return end.type === "drop" ? describeDrop(end) : `delivered at ${seconds(end.at)}`;
}
