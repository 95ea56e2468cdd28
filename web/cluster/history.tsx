// One key: its value, and everything that has happened to it.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type Bytes, bytesOf, hexOf, nameOf, textOf } from "./bytes.ts";
import { Dialog } from "./dialog.tsx";
import { type Change, changesBetween } from "./difference.ts";
import { followKey, type KeyHistory, type Version } from "./key-history.ts";
import { CallError, type KeyValue, type MemberCalls } from "./member-calls.ts";
import { count, counted, size } from "./numbers.ts";
import { writeKey } from "./writes.ts";

const VALUE_SHOWN_MAX = 50_000;
const LISTED_MAX = 100;
/** After a failed watch. */
const RETRY_MS = 2000;

interface HistoryProps {
  readonly calls: MemberCalls;
  readonly selected: Bytes;
  readonly select: (key: Bytes | undefined) => void;
  readonly isWritable: boolean;
}

/** Follows the key as long as it is shown. */
function useHistory(calls: MemberCalls, key: Bytes) {
  const [history, setHistory] = useState<KeyHistory>();
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const end = new AbortController();
    let timer = 0;
    const follow = async (): Promise<void> => {
      try {
        const changed = (next: KeyHistory): void => {
          setHistory(next);
          setProblem("");
        };
        await followKey(calls, key, { signal: end.signal, changed });
      } catch (error) {
        if (end.signal.aborted) return;
        setProblem(error instanceof CallError ? error.message : "the connection was lost");
      }
      if (!end.signal.aborted) timer = window.setTimeout(follow, RETRY_MS);
    };
    void follow();
    return () => {
      clearTimeout(timer);
      end.abort();
    };
  }, [key]);
  return { history, problem };
}

export function History({ calls, selected, select, isWritable }: HistoryProps): JSX.Element {
  const { history, problem } = useHistory(calls, selected);
  /** The revision that is shown; undefined: always the newest. */
  const [chosen, choose] = useState<number>();
  const [form, setForm] = useState<Form>("auto");
  const [act, setAct] = useState<"edit" | "delete">();
  const panel = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // On a narrow screen it stands below the keys.
    if (matchMedia("(max-width: 1100px)").matches) panel.current?.scrollIntoView({ block: "start" });
  }, []);
  const versions = history?.versions ?? [];
  const shown = versions.find(({ revision }) => revision === chosen) ?? versions.at(-1);
  const newest = versions.at(-1);
  const show = (version: Version | undefined): void => choose(version === newest ? undefined : version?.revision);
  return (
    <div class="history" ref={panel}>
      <div class="line">
        <h2>
          <code>{nameOf(selected)}</code>
        </h2>
        {shown?.kv !== undefined && <FormChoice value={shown.kv.value} form={form} choose={setForm} />}
        <button type="button" class="plain close" aria-label="Close" onClick={() => select(undefined)}>
          ✕
        </button>
      </div>
      {problem !== "" && <p class="quiet">{problem}</p>}
      {versions.length > 1 && <Slider versions={versions} shown={shown} show={show} />}
      {shown !== undefined && <ShownValue kv={shown.kv} form={form} />}
      {isWritable && newest !== undefined && (
        <div class="buttons">
          <button type="button" class="button" onClick={() => setAct("edit")}>
            {shown === newest ? "Edit" : "Restore this value"}
          </button>
          {newest.kv !== undefined && shown === newest && (
            <button type="button" class="button" onClick={() => setAct("delete")}>
              Delete
            </button>
          )}
        </div>
      )}
      <Versions history={history} shown={shown} show={show} />
      {act === "edit" && (
        <Edit
          calls={calls}
          name={selected}
          newest={newest}
          from={shown?.kv}
          close={() => setAct(undefined)}
          saved={() => choose(undefined)}
        />
      )}
      {act === "delete" && <Delete calls={calls} name={selected} kv={newest?.kv} close={() => setAct(undefined)} />}
    </div>
  );
}

type Form = "auto" | "text" | "bytes";

function FormChoice({
  value,
  form,
  choose,
}: {
  readonly value: Bytes;
  readonly form: Form;
  readonly choose: (form: Form) => void;
}): JSX.Element | null {
  const text = textOf(value);
  if (text === undefined) return <span class="quiet">{counted(value.length, "byte")}</span>;
  const isJson = prettyJson(text) !== undefined;
  return (
    <select aria-label="Show as" value={form} onChange={({ currentTarget }) => choose(currentTarget.value as Form)}>
      <option value="auto">{isJson ? "JSON" : "Text"}</option>
      {isJson && <option value="text">Text</option>}
      <option value="bytes">Bytes</option>
    </select>
  );
}

/** Undefined: it isn't JSON, or has numbers that would come out changed. */
function prettyJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text) || /\d{16}/.test(text)) return undefined;
  try {
    return JSON.stringify(JSON.parse(text), undefined, 2);
  } catch {
    return undefined;
  }
}

function ShownValue({ kv, form }: { readonly kv: KeyValue | undefined; readonly form: Form }): JSX.Element {
  if (kv === undefined) return <p class="value-shown quiet">deleted</p>;
  const { value } = kv;
  if (value === "") return <p class="value-shown quiet">empty</p>;
  const text = form === "bytes" ? undefined : textOf(value);
  const written = text === undefined ? hexOf(value, 4096) : form === "auto" ? (prettyJson(text) ?? text) : text;
  return (
    <>
      <pre class="value-shown">{written.slice(0, VALUE_SHOWN_MAX)}</pre>
      {written.length > VALUE_SHOWN_MAX && (
        <p class="quiet">The value has {size(value.length)}; this is its beginning.</p>
      )}
    </>
  );
}

/** A line of revisions, with a mark for each version. */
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
  const [first, last] = [versions[0]?.revision ?? 0, versions.at(-1)?.revision ?? 1];
  const partOf = ({ revision }: Version): number => (revision - first) / Math.max(1, last - first);
  const place = shown === undefined ? -1 : versions.indexOf(shown);
  const drag = (event: PointerEvent): void => {
    const box = line.current?.getBoundingClientRect();
    if (box === undefined || event.buttons === 0) return;
    const part = (event.clientX - box.left) / box.width;
    const distance = (version: Version): number => Math.abs(partOf(version) - part);
    show(versions.reduce((nearest, version) => (distance(version) < distance(nearest) ? version : nearest)));
  };
  const pressed = (event: KeyboardEvent): void => {
    const to = {
      ArrowLeft: place - 1,
      ArrowDown: place - 1,
      ArrowRight: place + 1,
      ArrowUp: place + 1,
      Home: 0,
      End: versions.length - 1,
    }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    show(versions[Math.min(versions.length - 1, Math.max(0, to))]);
  };
  return (
    <div
      class="slider"
      role="slider"
      tabIndex={0}
      aria-label="Revision"
      aria-valuemin={0}
      aria-valuemax={versions.length - 1}
      aria-valuenow={place}
      aria-valuetext={`revision ${count(shown?.revision ?? 0)}, version ${place + 1} of ${versions.length}`}
      onKeyDown={pressed}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId);
        drag(event);
      }}
      onPointerMove={drag}
    >
      <div class="track" ref={line}>
        {versions.map((version) => (
          <i key={version.revision} style={{ left: `${partOf(version) * 100}%` }} />
        ))}
        {shown !== undefined && <b style={{ left: `${partOf(shown) * 100}%` }} />}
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
  if (history === undefined) return null;
  const { versions, isCompacted, dropped } = history;
  const listed = versions.slice(-LISTED_MAX);
  const hidden = versions.length - listed.length + dropped;
  return (
    <ol class="versions">
      {listed
        .map((version, place) => ({ version, before: versions[versions.length - listed.length + place - 1] }))
        .reverse()
        .map(({ version, before }) => (
          <li key={version.revision} data-selected={version === shown || undefined}>
            <button type="button" onClick={() => show(version)} aria-current={version === shown || undefined}>
              <span>{version.kv === undefined ? "" : `v${version.kv.version}`}</span>
              <span class="quiet">{count(version.revision)}</span>
              <span class="changes">
                <Changes version={version} before={before} />
              </span>
            </button>
          </li>
        ))}
      {hidden > 0 && <li class="quiet earlier">{counted(hidden, "earlier version")} not listed</li>}
      {isCompacted && hidden === 0 && <li class="quiet earlier">Earlier versions are compacted.</li>}
    </ol>
  );
}

function Changes({
  version: { kv },
  before,
}: {
  readonly version: Version;
  readonly before: Version | undefined;
}): JSX.Element {
  if (kv === undefined) return <>deleted</>;
  const changes = changesBetween(before?.kv?.value, kv.value);
  if (changes.length === 0)
    return <span class="quiet">{before?.kv?.value === kv.value ? "the same value again" : "spaces only"}</span>;
  return (
    <>
      {changes.map((change) => (
        <ChangeText key={change.field} change={change} isFirst={before?.kv === undefined} />
      ))}
    </>
  );
}

function ChangeText({
  change: { field, before, after },
  isFirst,
}: {
  readonly change: Change;
  readonly isFirst: boolean;
}): JSX.Element {
  if (isFirst) return <span>{[field, after].filter(Boolean).join(" ") || "empty"}</span>;
  if (before === undefined && after === undefined) return <span>{field}</span>;
  if (before === undefined)
    return (
      <span>
        + <ins>{[field, after].filter(Boolean).join(" ")}</ins>
      </span>
    );
  if (after === undefined)
    return (
      <span>
        − <del>{[field, before].filter(Boolean).join(" ")}</del>
      </span>
    );
  return (
    <span>
      {field} <del>{before || "empty"}</del> → <ins>{after || "empty"}</ins>
    </span>
  );
}

interface EditProps {
  readonly calls: MemberCalls;
  readonly name: Bytes;
  readonly newest: Version | undefined;
  /** What the editor begins with. */
  readonly from: KeyValue | undefined;
  readonly close: () => void;
  readonly saved: () => void;
}

function Edit({ calls, name, newest, from: shown, close, saved }: EditProps): JSX.Element {
  // Kept, because the history is empty for a moment when its watch reconnects.
  const [from] = useState(shown);
  const begin = from === undefined ? "" : textOf(from.value);
  const [text, setText] = useState(begin ?? "");
  // What the user has seen: a change by someone else meanwhile must not be lost.
  const [seen] = useState(newest);
  const run = async (): Promise<void> => {
    const value = begin === undefined ? (from?.value ?? "") : bytesOf(text);
    await writeKey(calls, {
      key: name,
      value,
      seenRevision: seen?.kv?.modRevision ?? 0,
      ...(seen?.kv && { lease: seen.kv.lease }),
    });
    saved();
  };
  const changes = begin === undefined ? [] : changesBetween(seen?.kv?.value, bytesOf(text));
  return (
    <Dialog title={`Save ${nameOf(name)}`} close={close} act={{ label: "Save", run }}>
      {begin === undefined ? (
        <p>This puts back {counted(from?.value.length ?? 0, "byte")} that are not text.</p>
      ) : (
        <label>
          Value
          <textarea
            class="code"
            rows={10}
            value={text}
            onInput={({ currentTarget }) => setText(currentTarget.value)}
            spellcheck={false}
            autofocus
          />
        </label>
      )}
      <p class="changes">
        {changes.map((change) => (
          <ChangeText key={change.field} change={change} isFirst={seen?.kv === undefined} />
        ))}
      </p>
      <p class="quiet">It is saved only if nobody has changed the key since revision {count(seen?.revision ?? 0)}.</p>
    </Dialog>
  );
}

function Delete({
  calls,
  name,
  kv,
  close,
}: {
  readonly calls: MemberCalls;
  readonly name: Bytes;
  readonly kv: KeyValue | undefined;
  readonly close: () => void;
}): JSX.Element {
  const [seen] = useState(kv);
  const run = (): Promise<void> =>
    writeKey(calls, { key: name, value: undefined, seenRevision: seen?.modRevision ?? 0 });
  return (
    <Dialog title={`Delete ${nameOf(name)}?`} close={close} act={{ label: "Delete", run }}>
      <p>Its history stays here until it is compacted, so the value can be put back.</p>
    </Dialog>
  );
}
