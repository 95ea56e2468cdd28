// The root component of the trace viewer. It shows either a list of traces or a single trace.
import type { JSX } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import type { Recording } from "../../src/lab/explain/index.ts";
import { SAVED_CONTENT_ID } from "../../src/lab/trace/index.ts";
import { KeysDialog } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { usePalette } from "../shared/use-palette.ts";
import { KEYS, usePageKeys } from "./keys.ts";
import { nameOf } from "./outcome.ts";
import { ProgramView } from "./program/program-view.tsx";
import { addressSources, embeddedSource, fileSource, type Source } from "./read/source.ts";
import { Comparison, type ComparisonProps } from "./run-list/comparison.tsx";
import { OpenPanel } from "./run-list/open-panel.tsx";
import { namesOf, RunControls, RunList } from "./run-list/run-list.tsx";
import { useSummaries } from "./run-list/use-summaries.ts";
import { saveAsPage } from "./save.ts";
import { type Found, search } from "./search/search.ts";
import { useReading } from "./use-reading.ts";
import { Viewer } from "./viewer.tsx";

/** Opens traces from drag and drop, the file picker, or the URL (`?file=files/0/run.jsonl`). */
export function Page(): JSX.Element {
  const [sources, setSources] = useState<readonly Source[]>([]);
  const [chosen, setChosen] = useState(runIndexInUrl);
  const [compared, setCompared] = useState<number>();
  const [problem, setProblem] = useState<string>();
  const [isDragging, setDragging] = useState(false);
  const open = useCallback((files: Iterable<File>) => {
    const opened = [...files].map(fileSource);
    if (opened.length === 0) return;
    history.replaceState(null, "", location.pathname);
    setProblem(undefined);
    setChosen(undefined);
    setCompared(undefined);
    setSources(opened);
  }, []);

  useEffect(() => {
    const embedded = embeddedSource("trace");
    if (embedded !== undefined) return setSources([embedded]);
    addressSources().then(setSources, (error: Error) => setProblem(error.message));
  }, []);

  // The browser's back button leads from a run to the list.
  useEffect(() => {
    const follow = (): void => {
      setChosen(runIndexInUrl());
      setCompared(undefined);
    };
    addEventListener("popstate", follow);
    return () => removeEventListener("popstate", follow);
  }, []);
  const onChoose = (place: number | undefined): void => {
    const words = new URLSearchParams(location.search);
    if (place === undefined) words.delete("run");
    else words.set("run", String(place + 1));
    history.pushState(null, "", `?${words}`);
    scrollTo(0, 0);
    setChosen(place);
  };

  useEffect(() => {
    const over = (event: DragEvent): void => {
      event.preventDefault();
      setDragging(event.type === "dragover");
    };
    const drop = (event: DragEvent): void => {
      over(event);
      open(event.dataTransfer?.files ?? []);
    };
    addEventListener("dragover", over);
    addEventListener("dragleave", over);
    addEventListener("drop", drop);
    return () => {
      removeEventListener("dragover", over);
      removeEventListener("dragleave", over);
      removeEventListener("drop", drop);
    };
  }, [open]);

  const summaries = useSummaries(sources);
  const runs = { sources, summaries, onChoose };
  const place = sources.length === 1 ? 0 : (chosen ?? -1);
  const source = sources[place];
  const other = sources[compared ?? -1];
  const names = namesOf(runs);
  return (
    <div class="page" data-dragging={isDragging || undefined}>
      {source === undefined ? (
        <>
          <TopBar page="trace" places={PLACES} />
          {sources.length > 0 ? <RunList {...runs} /> : <OpenPanel problem={problem} onFiles={open} />}
        </>
      ) : (
        <OpenRun
          key={source.name + place}
          source={source}
          compared={
            other && [
              { source, name: names[place] ?? "" },
              { source: other, name: names[compared ?? -1] ?? "" },
            ]
          }
          onFiles={open}
          onEndComparison={() => setCompared(undefined)}
          runs={sources.length < 2 ? undefined : <RunControls {...runs} chosen={place} onCompare={setCompared} />}
        />
      )}
      {isDragging && <div class="drop-here">Drop the trace here</div>}
    </div>
  );
}

/** Returns the index of the run that the URL selects. `?run=3` selects the third run. */
function runIndexInUrl(): number | undefined {
  const run = new URLSearchParams(location.search).get("run");
  return run === null ? undefined : Number(run) - 1;
}

const PLACES =
  document.getElementById(SAVED_CONTENT_ID) === null ? { playground: "index.html", trace: "trace.html" } : {};

function OpenRun({
  source,
  compared,
  onFiles,
  onEndComparison,
  runs,
}: {
  readonly source: Source;
  /** This run and the one to compare it with. */
  readonly compared: ComparisonProps["runs"] | undefined;
  readonly onFiles: (files: Iterable<File>) => void;
  readonly onEndComparison: () => void;
  readonly runs: JSX.Element | undefined;
}): JSX.Element {
  const reading = useReading(source);
  const palette = usePalette();
  const [query, setQuery] = useState("");
  const [found, setFound] = useState<Found>();
  const [isSaving, setSaving] = useState(false);
  const save = (): void => {
    setSaving(true);
    saveAsPage(source).finally(() => setSaving(false));
  };
  const box = useRef<HTMLInputElement>(null);

  const { areKeysShown, hideKeys } = usePageKeys(() => box.current?.focus());
  const recording = reading?.recording;
  useEffect(() => {
    if (recording === undefined) return;
    const control = new AbortController();
    const waiting = setTimeout(async () => {
      const result = await search(recording, query, control.signal);
      if (!control.signal.aborted) setFound(result);
    }, 150);
    return () => {
      clearTimeout(waiting);
      control.abort();
    };
  }, [recording, reading?.progress.state, query]);

  return (
    <>
      <TopBar
        page="trace"
        places={PLACES}
        facts={recording === undefined ? [source.name] : topBarFacts(recording, source)}
      >
        <label class="search">
          <span class="for-readers">Search</span>
          <input
            ref={box}
            type="search"
            placeholder="member, type, term, key"
            value={query}
            onInput={(event) => setQuery(event.currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key === "Escape" || event.key === "Enter") event.currentTarget.blur();
              if (event.key === "Escape") setQuery("");
            }}
          />
          {found !== undefined && <output>{found.count.toLocaleString("en")}</output>}
        </label>
        <button type="button" class="button" disabled={isSaving} onClick={save}>
          {isSaving ? "Saving" : "Save as HTML"}
        </button>
      </TopBar>
      {compared !== undefined && <Comparison runs={compared} palette={palette} onClose={onEndComparison} />}
      {compared === undefined &&
        reading !== undefined &&
        (reading.progress.state === "unavailable" ? (
          <OpenPanel problem={reading.progress.problem} onFiles={onFiles} />
        ) : (
          <ProgramView reading={reading} query={query} runs={runs}>
            {(controls) => (
              <Viewer name={source.name} reading={reading} palette={palette} found={found} runs={controls} />
            )}
          </ProgramView>
        ))}
      {areKeysShown && (
        <KeysDialog keys={KEYS} onClose={hideKeys}>
          <p class="quiet">On the timeline: scroll to zoom, drag to pan, and click to select.</p>
        </KeysDialog>
      )}
    </>
  );
}

/** Returns the summary items for the top bar, such as "seed 7", "5 members", "27.1 s" and "12,037 messages". */
function topBarFacts(recording: Recording, source: Source): readonly string[] {
  const { replicas, memberships, endMs, messages } = recording;
  const quiet = messages.quietCount;
  const counts = memberships.spans.map(({ from }) => replicas.filter((id) => memberships.has(id, from)).length);
  const [least, most] =
    counts.length === 0 ? [replicas.length, replicas.length] : [Math.min(...counts), Math.max(...counts)];
  return [
    nameOf(recording, source),
    `${least === most ? most : `${least} to ${most}`} ${most === 1 ? "member" : "members"}`,
    `${(endMs / 1000).toFixed(1)} s`,
    `${messages.count.toLocaleString("en")} messages`,
    ...(quiet === 0 ? [] : [`${quiet.toLocaleString("en")} ${quiet === 1 ? "heartbeat" : "heartbeats"} hidden`]),
  ];
}
