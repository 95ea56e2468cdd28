// The page: opens traces that are dropped, chosen or named by its address, and shows one of them.
import type { JSX } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import type { Recording } from "../../src/explain/index.ts";
import { SAVED_CONTENT_ID } from "../../src/trace/index.ts";
import { KeysDialog } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { usePalette } from "../shared/use-palette.ts";
import { Comparison } from "./comparison.tsx";
import { KEYS, usePageKeys } from "./keys.ts";
import { OpenPanel } from "./open-panel.tsx";
import { addressSource, embeddedSource, fileSource, type Source } from "./read/source.ts";
import { RunList } from "./run-list.tsx";
import { saveAsPage } from "./save.ts";
import { type Found, search } from "./search.ts";
import { useReading } from "./use-reading.ts";
import { Viewer } from "./viewer.tsx";

/** Chosen files, and those that the address names: `?file=files/0/run.jsonl`. */
export function Page(): JSX.Element {
  const [sources, setSources] = useState<readonly Source[]>([]);
  const [chosen, setChosen] = useState(0);
  const [compared, setCompared] = useState<number>();
  const [problem, setProblem] = useState<string>();
  const [isDragging, setDragging] = useState(false);
  const open = useCallback((files: Iterable<File>) => {
    const opened = [...files].map(fileSource);
    if (opened.length === 0) return;
    history.replaceState(null, "", location.pathname);
    setProblem(undefined);
    setChosen(0);
    setCompared(undefined);
    setSources(opened);
  }, []);

  useEffect(() => {
    const embedded = embeddedSource("trace");
    if (embedded !== undefined) return setSources([embedded]);
    const places = new URLSearchParams(location.search).getAll("file");
    Promise.all(places.map(addressSource)).then(setSources, (error: Error) => setProblem(error.message));
  }, []);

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

  const source = sources[chosen];
  return (
    <div class="page" data-dragging={isDragging || undefined}>
      {source === undefined ? (
        <>
          <TopBar page="trace" places={PLACES} />
          <OpenPanel problem={problem} onFiles={open} />
        </>
      ) : (
        <OpenRun
          key={source.name + chosen}
          source={source}
          other={compared === undefined ? undefined : sources[compared]}
          onEndComparison={() => setCompared(undefined)}
          runs={
            sources.length < 2 ? undefined : (
              <RunList {...{ sources, chosen }} onChoose={setChosen} onCompare={setCompared} />
            )
          }
        />
      )}
      {isDragging && <div class="drop-here">Drop the trace here</div>}
    </div>
  );
}

const PLACES =
  document.getElementById(SAVED_CONTENT_ID) === null ? { playground: "index.html", trace: "trace.html" } : {};

function OpenRun({
  source,
  other,
  onEndComparison,
  runs,
}: {
  readonly source: Source;
  /** The run to compare it with. */
  readonly other: Source | undefined;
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
      <TopBar page="trace" places={PLACES} facts={recording === undefined ? [source.name] : factsOf(recording, source)}>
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
      {other !== undefined && <Comparison sources={[source, other]} palette={palette} onClose={onEndComparison} />}
      {reading !== undefined && other === undefined && (
        <Viewer name={source.name} {...{ reading, palette, found, runs }} />
      )}
      {areKeysShown && (
        <KeysDialog keys={KEYS} onClose={hideKeys}>
          <p class="quiet">On the timeline: the wheel zooms, dragging pans, a click selects.</p>
        </KeysDialog>
      )}
    </>
  );
}

/** "seed 7", "5 members", "27.1 s", "12,037 messages", "3,412 heartbeats hidden". */
function factsOf({ run, replicas, endMs, messages }: Recording, { name }: Source): readonly string[] {
  const title = run === undefined || run.name === "simulate" || run.name === "" ? [] : [run.name];
  const quiet = messages.quietCount;
  return [
    ...(run === undefined ? [name] : run.seed === "" ? title : [...title, `seed ${run.seed}`]),
    `${replicas.length} members`,
    `${(endMs / 1000).toFixed(1)} s`,
    `${messages.count.toLocaleString("en")} messages`,
    ...(quiet === 0 ? [] : [`${quiet.toLocaleString("en")} ${quiet === 1 ? "heartbeat" : "heartbeats"} hidden`]),
  ];
}
