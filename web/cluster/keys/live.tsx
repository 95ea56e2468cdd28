// The live changes of all keys with a prefix.
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { useButtonList } from "../focus.ts";
import type { MemberCalls } from "../member-calls.ts";
import { count } from "../numbers.ts";
import { formatKey, truncateBytes } from "./escapes.ts";
import { NO_CHANGES, type PrefixChanges, PrefixWatch } from "./prefix-watch.ts";
import { keepWatching } from "./reconnect.ts";
import { KeyName, Value } from "./value.tsx";

/** Updates are batched, because a busy cluster changes faster than the user can read. */
const SHOW_EVERY_MS = 250;

interface LiveProps {
  readonly calls: MemberCalls;
  readonly prefix: Bytes;
  /** The member's latest known revision. */
  readonly revision: number;
  /** Why the member's data may be out of date, or undefined if it is current. */
  readonly staleReason: string | undefined;
  /** The user may read every key with the prefix. */
  readonly mayWatch: boolean;
  /** While a key is open, the watch is disconnected. It catches up afterwards. */
  readonly isHidden: boolean;
  readonly select: (key: Bytes) => void;
}

export function Live({
  calls,
  prefix,
  revision,
  staleReason,
  mayWatch,
  isHidden,
  select,
}: LiveProps): JSX.Element | null {
  const [isWanted, setOn] = useState(false);
  const isOn = isWanted && mayWatch;
  const list = useButtonList<HTMLOListElement>();
  const watch = useMemo(() => (isOn ? new PrefixWatch(calls, prefix, revision) : undefined), [isOn, prefix]);
  const {
    events,
    total,
    missed,
    aheadAt = 0,
    problem = staleReason,
  } = useChanges(isHidden ? undefined : watch, staleReason);
  if (isHidden) return null;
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
      {isOn && problem !== undefined && (
        <p class="problem">The watch is interrupted, and will resume automatically: {problem}</p>
      )}
      {missed !== undefined && (
        <p class="problem">
          Changes in revisions {count(missed.from)} to {count(missed.to)} may have been missed, because they were
          compacted before the page could read them.
        </p>
      )}
      {aheadAt > revision && (
        <p class="problem">
          The member is back at revision {count(revision)}, so changes up to revision {count(aheadAt)} are missed. If
          the cluster was restored from a backup, start the watch again.
        </p>
      )}
      {isOn && total === 0 && problem === undefined && missed === undefined && (
        <p class="quiet">Nothing has changed yet.</p>
      )}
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

/** Runs the watch. It reconnects when `staleReason` changes, because a connection can break unnoticed. */
function useChanges(watch: PrefixWatch | undefined, staleReason: string | undefined): PrefixChanges {
  const [changes, setChanges] = useState(NO_CHANGES);
  useLayoutEffect(() => {
    setChanges(watch?.changes ?? NO_CHANGES);
    if (watch === undefined) return undefined;
    const timer = setInterval(() => setChanges(watch.changes), SHOW_EVERY_MS);
    const stop = keepWatching(
      (signal) => watch.run(signal),
      (reason) => watch.interrupted(reason),
    );
    return () => {
      clearInterval(timer);
      stop();
    };
  }, [watch, staleReason]);
  return changes;
}
