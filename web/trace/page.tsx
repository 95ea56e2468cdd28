// The root component of the trace viewer. It shows either a list of traces or a single trace.
import type { JSX } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import type { Recording } from "../../src/lab/explain/index.ts";
import { SAVED_CONTENT_ID } from "../../src/lab/trace/index.ts";
import { KeysDialog } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { usePalette } from "../shared/use-palette.ts";
import { SHORTCUTS, usePageKeys } from "./keys.ts";
import { runName } from "./outcome.ts";
import { ProgramView } from "./program/program-view.tsx";
import { embeddedSource, fileSource, type Source, sourcesFromUrl } from "./read/source.ts";
import { Comparison, type ComparisonProps } from "./run-list/comparison.tsx";
import { OpenPanel } from "./run-list/open-panel.tsx";
import { RunControls, RunList, uniqueRunNames } from "./run-list/run-list.tsx";
import { useSummaries } from "./run-list/use-summaries.ts";
import { saveAsPage } from "./save.ts";
import { type SearchResult, search } from "./search/search.ts";
import { sentence } from "./sentence.ts";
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
    sourcesFromUrl().then(setSources, (error: Error) => setProblem(error.message));
  }, []);

  // The browser's back button leads from a run to the list.
  useEffect(() => {
    const onPopState = (): void => {
      setChosen(runIndexInUrl());
      setCompared(undefined);
    };
    addEventListener("popstate", onPopState);
    return () => removeEventListener("popstate", onPopState);
  }, []);
  const onChoose = (index: number | undefined): void => {
    const params = new URLSearchParams(location.search);
    if (index === undefined) params.delete("run");
    else params.set("run", String(index + 1));
    history.pushState(null, "", `?${params}`);
    scrollTo(0, 0);
    setChosen(index);
  };

  useEffect(() => {
    const onDrag = (event: DragEvent): void => {
      event.preventDefault();
      setDragging(event.type === "dragover");
    };
    const drop = (event: DragEvent): void => {
      onDrag(event);
      open(event.dataTransfer?.files ?? []);
    };
    addEventListener("dragover", onDrag);
    addEventListener("dragleave", onDrag);
    addEventListener("drop", drop);
    return () => {
      removeEventListener("dragover", onDrag);
      removeEventListener("dragleave", onDrag);
      removeEventListener("drop", drop);
    };
  }, [open]);

  const summaries = useSummaries(sources);
  const runs = { sources, summaries, onChoose };
  const runIndex = sources.length === 1 ? 0 : (chosen ?? -1);
  const source = sources[runIndex];
  const other = sources[compared ?? -1];
  const names = uniqueRunNames(runs);
  return (
    <div class="page" data-dragging={isDragging || undefined}>
      {source === undefined ? (
        <>
          <TopBar page="trace" pageUrls={PAGE_URLS} />
          {sources.length > 0 ? <RunList {...runs} /> : <OpenPanel problem={problem} onFiles={open} />}
        </>
      ) : (
        <OpenRun
          key={source.name + runIndex}
          source={source}
          compared={
            other && [
              { source, name: names[runIndex] ?? "" },
              { source: other, name: names[compared ?? -1] ?? "" },
            ]
          }
          onFiles={open}
          onEndComparison={() => setCompared(undefined)}
          runs={sources.length < 2 ? undefined : <RunControls {...runs} chosen={runIndex} onCompare={setCompared} />}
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

const PAGE_URLS =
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
  const [found, setFound] = useState<SearchResult>();
  const [isSaving, setSaving] = useState(false);
  const [saveProblem, setSaveProblem] = useState<string>();
  const content = reading?.progress.content;
  const save = (): void => {
    if (content === undefined) return;
    setSaving(true);
    setSaveProblem(undefined);
    saveAsPage(source.name, content)
      .catch((error: Error) => setSaveProblem(error.message))
      .finally(() => setSaving(false));
  };
  const searchInput = useRef<HTMLInputElement>(null);

  const { areKeysShown, hideKeys } = usePageKeys(() => searchInput.current?.focus());
  const isUnreadable = reading !== undefined && reading.progress.state !== "reading" && reading.eventCount === 0;
  const recording = isUnreadable ? undefined : reading?.recording;
  const damage = reading?.progress.damage;
  useEffect(() => {
    if (recording === undefined) return;
    const controller = new AbortController();
    const debounceTimer = setTimeout(async () => {
      const result = await search(recording, query, controller.signal);
      if (!controller.signal.aborted) setFound(result);
    }, 150);
    return () => {
      clearTimeout(debounceTimer);
      controller.abort();
    };
  }, [recording, reading?.progress.state, query]);

  return (
    <>
      <TopBar
        page="trace"
        pageUrls={PAGE_URLS}
        facts={recording === undefined ? [source.name] : topBarFacts(recording, source)}
      >
        <label class="search">
          <span class="for-readers">Search</span>
          <input
            ref={searchInput}
            type="search"
            placeholder="member, type, term, key, ID"
            value={query}
            onInput={(event) => setQuery(event.currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key === "Escape" || event.key === "Enter") event.currentTarget.blur();
              if (event.key === "Escape") setQuery("");
            }}
          />
          {found !== undefined && <output>{found.count.toLocaleString("en")}</output>}
        </label>
        <button
          type="button"
          class="button"
          disabled={isSaving || isUnreadable || content === undefined}
          onClick={save}
        >
          {isSaving ? "Saving" : "Save as HTML"}
        </button>
      </TopBar>
      {saveProblem !== undefined && (
        <p class="notice" role="alert">
          The page was not saved. {saveProblem}
        </p>
      )}
      {compared !== undefined && <Comparison runs={compared} palette={palette} onClose={onEndComparison} />}
      {compared === undefined &&
        reading !== undefined &&
        (isUnreadable ? (
          <OpenPanel
            title={damage && `${source.name} is corrupt at line ${damage.line}`}
            problem={damage === undefined ? reading.progress.problem : sentence(damage.reason)}
            onFiles={onFiles}
          />
        ) : (
          <ProgramView reading={reading} query={query} runs={runs}>
            {(controls) => (
              <Viewer name={source.name} reading={reading} palette={palette} found={found} runs={controls} />
            )}
          </ProgramView>
        ))}
      {areKeysShown && (
        <KeysDialog keys={SHORTCUTS} onClose={hideKeys}>
          <p class="quiet">On the timeline: scroll to zoom, drag to pan, and click to select.</p>
        </KeysDialog>
      )}
    </>
  );
}

/** Returns the summary items for the top bar, such as "seed 7", "5 members", "27.1 s" and "12,037 messages". */
function topBarFacts(recording: Recording, source: Source): readonly string[] {
  const { replicas, memberships, endMs, messages } = recording;
  const heartbeats = messages.quietCount;
  const counts = memberships.spans.map(({ from }) => replicas.filter((id) => memberships.has(id, from)).length);
  const [least, most] =
    counts.length === 0 ? [replicas.length, replicas.length] : [Math.min(...counts), Math.max(...counts)];
  return [
    runName(recording, source),
    `${least === most ? most : `${least} to ${most}`} ${most === 1 ? "member" : "members"}`,
    `${(endMs / 1000).toFixed(1)} s`,
    `${messages.count.toLocaleString("en")} messages`,
    ...(heartbeats === 0
      ? []
      : [`${heartbeats.toLocaleString("en")} ${heartbeats === 1 ? "heartbeat" : "heartbeats"} hidden`]),
  ];
}
