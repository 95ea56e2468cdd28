// The panel of one key: its value and its history.
import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { useButtonList, useFocusFallback } from "../focus.ts";
import type { MemberCalls } from "../member-calls.ts";
import { count, pluralize } from "../numbers.ts";
import { Changes } from "./changes.tsx";
import { formatKey } from "./escapes.ts";
import { Delete, Edit } from "./key-actions.tsx";
import { followKey, type KeyHistory, type Version } from "./key-history.ts";
import { keepWatching } from "./reconnect.ts";
import { displayForms, ValueView } from "./value-view.tsx";

const LISTED_MAX = 100;

export interface KeyDialog {
  readonly key: Bytes;
  readonly type: "edit" | "delete";
}

interface HistoryProps {
  readonly calls: MemberCalls;
  readonly selected: Bytes;
  readonly select: (key: Bytes | undefined) => void;
  readonly isWritable: boolean;
  /** Why the member's data may be out of date, or undefined if it is current. */
  readonly staleReason: string | undefined;
  readonly dialog: KeyDialog | undefined;
  readonly setDialog: (dialog: KeyDialog | undefined) => void;
}

/** Watches the key's history. It reconnects when `staleReason` changes, because a connection can break unnoticed. */
function useHistory(calls: MemberCalls, key: Bytes, staleReason: string | undefined) {
  const [history, setHistory] = useState<KeyHistory>();
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    const changed = (next: KeyHistory): void => {
      setHistory(next);
      setProblem(undefined);
    };
    return keepWatching((signal) => followKey(calls, key, { signal, changed }), setProblem);
  }, [key, staleReason]);
  return { history, problem: staleReason ?? problem };
}

export function History({
  calls,
  selected,
  select,
  isWritable,
  dialog,
  setDialog,
  staleReason,
}: HistoryProps): JSX.Element {
  const { history, problem } = useHistory(calls, selected, staleReason);
  /** The selected revision, or undefined to follow the latest one. */
  const [selectedRevision, selectRevision] = useState<number>();
  const [chosenForm, setForm] = useState<string>();
  const panel = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // On a narrow screen, the panel is below the keys.
    if (matchMedia("(max-width: 1100px)").matches) panel.current?.scrollIntoView({ block: "start" });
  }, []);
  const versions = history?.versions ?? [];
  const shown = versions.find(({ revision }) => revision === selectedRevision) ?? versions.at(-1);
  const newest = versions.at(-1);
  const show = (version: Version | undefined): void =>
    selectRevision(version === newest ? undefined : version?.revision);
  const value = shown?.kv?.value;
  const forms = useMemo(() => displayForms(value ?? ""), [value]);
  const form = forms.find((one) => one === chosenForm) ?? forms[0] ?? "Text";
  const name = useMemo(() => formatKey(selected), [selected]);
  useFocusFallback(panel, () => panel.current?.querySelector<HTMLElement>(".buttons button"));
  const close = (): void => setDialog(undefined);
  return (
    <div class="history" ref={panel}>
      <div class="line">
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long name scrolls */}
        <h2 tabIndex={0}>
          <code>{name}</code>
        </h2>
        {value !== undefined && (
          <select aria-label="Show as" value={form} onChange={({ currentTarget }) => setForm(currentTarget.value)}>
            {forms.map((one) => (
              <option key={one}>{one}</option>
            ))}
          </select>
        )}
        <button type="button" class="plain close" aria-label="Close" onClick={() => select(undefined)}>
          ✕
        </button>
      </div>
      {problem !== undefined && (
        <p class="problem">{history === undefined ? problem : `This may be out of date: ${problem}`}</p>
      )}
      {history === undefined && problem === undefined && <p class="value-shown quiet">Reading</p>}
      {history !== undefined && newest === undefined && <p class="value-shown quiet">This key doesn't exist.</p>}
      {versions.length > 1 && <Slider versions={versions} shown={shown} show={show} />}
      {shown !== undefined && <ValueView value={value} form={form} />}
      {isWritable && newest !== undefined && (shown === newest || value !== undefined) && (
        <div class="buttons">
          <button type="button" class="button" onClick={() => setDialog({ key: selected, type: "edit" })}>
            {editLabel({ isNewest: shown === newest, isDeleted: value === undefined })}
          </button>
          {newest.kv !== undefined && shown === newest && (
            <button type="button" class="button" onClick={() => setDialog({ key: selected, type: "delete" })}>
              Delete
            </button>
          )}
        </div>
      )}
      <Versions history={history} shown={shown} show={show} />
      {dialog?.type === "edit" && (
        <Edit
          calls={calls}
          name={selected}
          current={newest?.kv}
          from={value ?? ""}
          close={close}
          saved={() => selectRevision(undefined)}
        />
      )}
      {dialog?.type === "delete" && <Delete calls={calls} name={selected} current={newest?.kv} close={close} />}
    </div>
  );
}

/** A line with a mark for each version. The marks are evenly spaced, because a restore skips trillions of revisions. */
function Slider({
  versions,
  shown,
  show,
}: {
  readonly versions: readonly Version[];
  readonly shown: Version | undefined;
  readonly show: (version: Version | undefined) => void;
}): JSX.Element {
  const line = useRef<HTMLDivElement>(null);
  const last = versions.length - 1;
  const index = shown === undefined ? -1 : versions.indexOf(shown);
  const moveTo = (to: number): void => show(versions[Math.min(last, Math.max(0, to))]);
  const drag = (event: PointerEvent): void => {
    const box = line.current?.getBoundingClientRect();
    if (box === undefined || event.buttons === 0) return;
    const fraction = (event.clientX - box.left) / box.width;
    moveTo(Math.round(fraction * last));
  };
  const pressed = (event: KeyboardEvent): void => {
    const to = {
      ArrowLeft: index - 1,
      ArrowDown: index - 1,
      ArrowRight: index + 1,
      ArrowUp: index + 1,
      Home: 0,
      End: last,
    }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    moveTo(to);
  };
  return (
    <div
      class="slider"
      role="slider"
      tabIndex={0}
      aria-label="Revision"
      aria-valuemin={0}
      aria-valuemax={last}
      aria-valuenow={index}
      aria-valuetext={`revision ${count(shown?.revision ?? 0)}, version ${index + 1} of ${versions.length}`}
      onKeyDown={pressed}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId);
        drag(event);
      }}
      onPointerMove={drag}
    >
      <div class="track" ref={line}>
        {versions.map((version, place) => (
          <i key={version.revision} style={{ left: `${(place / last) * 100}%` }} />
        ))}
        {shown !== undefined && <b style={{ left: `${(index / last) * 100}%` }} />}
      </div>
    </div>
  );
}

function Versions({
  history,
  shown,
  show,
}: {
  readonly history: KeyHistory | undefined;
  readonly shown: Version | undefined;
  readonly show: (version: Version) => void;
}): JSX.Element | null {
  const list = useButtonList<HTMLOListElement>();
  if (history === undefined) return null;
  const { versions, isCompacted, dropped } = history;
  const listed = versions.slice(-LISTED_MAX);
  const hidden = versions.length - listed.length + dropped;
  return (
    <ol class="versions" {...list}>
      {listed
        .map((version, index) => ({ version, before: versions[versions.length - listed.length + index - 1] }))
        .reverse()
        .map(({ version, before }) => (
          <li key={version.revision} data-selected={version === shown || undefined}>
            <button type="button" onClick={() => show(version)} aria-current={version === shown || undefined}>
              <span>{version.kv === undefined ? "" : `v${version.kv.version}`}</span>
              <span class="quiet">{count(version.revision)}</span>
              <span class="changes">
                {version.kv === undefined ? (
                  <i>deleted</i>
                ) : (
                  <Changes before={before?.kv?.value} after={version.kv.value} same="value unchanged" />
                )}
              </span>
            </button>
          </li>
        ))}
      {hidden > 0 && <li class="quiet earlier">{pluralize(hidden, "earlier version")} not listed</li>}
      {isCompacted && hidden === 0 && <li class="quiet earlier">Earlier versions have been compacted.</li>}
    </ol>
  );
}

function editLabel({ isNewest, isDeleted }: { readonly isNewest: boolean; readonly isDeleted: boolean }): string {
  if (!isNewest) return "Restore this value";
  return isDeleted ? "Create again" : "Edit";
}
