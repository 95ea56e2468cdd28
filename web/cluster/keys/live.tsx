// The live changes of all keys with a prefix.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Bytes, prefixEnd, toBase64 } from "../bytes.ts";
import { errorText } from "../error-text.ts";
import { useButtonList } from "../focus.ts";
import {
  CallError,
  decodeKeyValue,
  type KeyValue,
  type MemberCalls,
  readResults,
  type WatchResult,
} from "../member-calls.ts";
import { count } from "../numbers.ts";
import { formatKey, truncateBytes } from "./escapes.ts";
import { KeyName, Value } from "./value.tsx";

const LISTED_EVENTS_MAX = 60;
/** Updates are batched, because a busy cluster changes faster than the user can read. */
const SHOW_EVERY_MS = 250;

interface LiveProps {
  readonly calls: MemberCalls;
  readonly prefix: Bytes;
  /** The user may read every key with the prefix. */
  readonly mayWatch: boolean;
  readonly select: (key: Bytes) => void;
}

interface KeyEvent {
  readonly kv: KeyValue;
  readonly isDeleted: boolean;
}

export function Live({ calls, prefix, mayWatch, select }: LiveProps): JSX.Element {
  const [isWanted, setOn] = useState(false);
  const isOn = isWanted && mayWatch;
  const list = useButtonList<HTMLOListElement>();
  const { events, total, problem } = useChanges(calls, isOn ? prefix : undefined);
  const where = prefix === "" ? "all keys" : formatKey(truncateBytes(prefix, 28));
  return (
    <div class="history">
      <div class="line">
        <h2>{isOn ? "Live changes" : "No key is selected"}</h2>
        {isOn && (
          <span class="quiet">{total > events.length ? `last ${events.length} of ${count(total)}` : count(total)}</span>
        )}
      </div>
      {!isOn && (
        <p class="quiet">
          Select a key to see its value and history.{" "}
          {mayWatch ? "You can also watch for changes." : "To watch changes, search for a prefix that you can read."}
        </p>
      )}
      {mayWatch && (
        <div class="buttons">
          <button type="button" class="button" aria-pressed={isOn} onClick={() => setOn(!isOn)}>
            {isOn ? "Stop" : `Watch ${where}`}
          </button>
        </div>
      )}
      {problem !== "" && <p class="quiet">{problem}</p>}
      {isOn && total === 0 && problem === "" && <p class="quiet">Nothing has changed yet.</p>}
      <ol class="events" {...list}>
        {events.map(({ kv, isDeleted }) => (
          <li key={`${kv.modRevision} ${kv.key}`}>
            <button type="button" onClick={() => select(kv.key)}>
              <span class="line">
                <code>
                  <KeyName bytes={kv.key} />
                </code>
                <span class="quiet">{count(kv.modRevision)}</span>
              </span>
              <span class="event-value">{isDeleted ? <i class="quiet">deleted</i> : <Value bytes={kv.value} />}</span>
            </button>
          </li>
        ))}
      </ol>
    </div>
  );
}

/** Watches a prefix, and returns the latest changes, newest first. An undefined prefix stops the watch. */
function useChanges(calls: MemberCalls, prefix: Bytes | undefined) {
  const [seen, setSeen] = useState<{ events: readonly KeyEvent[]; total: number }>({ events: [], total: 0 });
  const [problem, setProblem] = useState("");
  useEffect(() => {
    setSeen({ events: [], total: 0 });
    setProblem("");
    if (prefix === undefined) return undefined;
    const controller = new AbortController();
    let pending: KeyEvent[] = [];
    let pendingCount = 0;
    const flush = (): void => {
      if (pending.length === 0) return;
      const [events, more] = [pending.reverse(), pendingCount];
      [pending, pendingCount] = [[], 0];
      setSeen((before) => ({
        events: [...events, ...before.events].slice(0, LISTED_EVENTS_MAX),
        total: before.total + more,
      }));
    };
    const timer = setInterval(flush, SHOW_EVERY_MS);
    const watch = async (): Promise<void> => {
      const range = { key: toBase64(prefix === "" ? "\0" : prefix), range_end: toBase64(prefixEnd(prefix)) };
      for await (const result of readResults<WatchResult>(
        await calls.open("watch", { create_request: range }, controller.signal),
      )) {
        if (result.canceled) throw new CallError(403, result.cancel_reason ?? "the member canceled the watch");
        const events = result.events ?? [];
        pendingCount += events.length;
        pending = [
          ...pending,
          ...events.map(({ type, kv = {} }) => ({ kv: decodeKeyValue(kv), isDeleted: type === "DELETE" })),
        ];
        pending = pending.slice(-LISTED_EVENTS_MAX);
      }
      throw new CallError(0, "the member has closed the connection");
    };
    watch().catch((error: unknown) => {
      if (!controller.signal.aborted)
        setProblem(
          `The watch has ended: ${error instanceof CallError ? errorText(error.message) : "the connection was lost"}`,
        );
    });
    return () => {
      clearInterval(timer);
      controller.abort();
    };
  }, [prefix]);
  return { ...seen, problem };
}
