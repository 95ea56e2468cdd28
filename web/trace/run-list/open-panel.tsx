// The panel that the page shows until a trace is open.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
// The first seconds of a simulated run of three replicas: two elections, and a partition between them.
import example from "../example.jsonl.gz";

export interface OpenPanelProps {
  /** Replaces the usual heading. */
  readonly title?: string | undefined;
  readonly problem: string | undefined;
  readonly onFiles: (files: Iterable<File>) => void;
}

export function OpenPanel({ title = "Open a trace", problem, onFiles }: OpenPanelProps): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  return (
    <main class="open">
      <section class="panel">
        <h1>{title}</h1>
        {problem !== undefined && <p role="alert">{problem}</p>}
        <p class="second">Drop a file anywhere on this page. It stays on your machine.</p>
        <pre>{"keelson simulate --seed 7 --trace run.jsonl\nkeelson trace view run.jsonl"}</pre>
        <p class="choices">
          <button type="button" class="button main" onClick={() => input.current?.click()}>
            Choose a file
          </button>
          <button type="button" class="button" onClick={() => onFiles([new File([example], "example.jsonl.gz")])}>
            Show an example
          </button>
        </p>
        <input
          ref={input}
          type="file"
          multiple
          hidden
          aria-label="Trace files"
          onChange={(event) => onFiles(event.currentTarget.files ?? [])}
        />
      </section>
    </main>
  );
}
