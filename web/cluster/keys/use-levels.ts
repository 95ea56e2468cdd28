// Loads the open levels of the key tree, and keeps them up to date.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { CallError } from "../member-calls.ts";
import { type Level, ROWS, readLevel } from "./key-tree.ts";
import type { KeyReader } from "./rights.ts";

/** The minimum interval between reloads. A busy cluster creates a new revision every millisecond. */
const REFRESH_MS = 2000;

/** The levels that are open, by their prefixes. */
type Levels = ReadonlyMap<Bytes, Level | CallError>;

/** Loads the expanded levels of the tree, and reloads them when the revision changes or a read has failed. */
export function useLevels(calls: KeyReader, root: Bytes, revision: number) {
  const [levels, setLevels] = useState<Levels>(new Map());
  /** The number of rows to load for each open level. */
  const rowLimits = useRef(new Map<Bytes, number>());
  const state = useRef({ readAt: Number.NEGATIVE_INFINITY, readRevision: -1, timer: 0, isOpened: false });
  /** Reads are numbered so that out-of-order responses can be dropped. `shown` holds each level's displayed read. */
  const reads = useRef({ begun: 0, shown: new Map<Bytes, number>() }).current;
  const read = async (prefix: Bytes): Promise<void> => {
    const readId = ++reads.begun;
    const level = await readLevel(calls, prefix, rowLimits.current.get(prefix)).catch((error: unknown) => {
      if (error instanceof CallError) return error;
      throw error;
    });
    if (!rowLimits.current.has(prefix) || readId < (reads.shown.get(prefix) ?? 0)) return;
    reads.shown.set(prefix, readId);
    setLevels((before) => new Map(before).set(prefix, level));
  };
  const open = (prefix: Bytes, rows = ROWS): void => {
    rowLimits.current.set(prefix, rows);
    void read(prefix);
  };
  const close = (prefix: Bytes): void => {
    rowLimits.current.delete(prefix);
    setLevels((before) => new Map([...before].filter(([known]) => known !== prefix)));
  };
  useEffect(() => {
    rowLimits.current = new Map([[root, ROWS]]);
    const timer = setTimeout(
      () => {
        setLevels((before) => new Map([...before].filter(([prefix]) => prefix === root)));
        void read(root);
      },
      root === "" ? 0 : 120,
    );
    return () => clearTimeout(timer);
  }, [root]);
  // Expand some groups initially, so that the first view includes keys.
  const top = levels.get("");
  useEffect(() => {
    if (state.current.isOpened || top === undefined || top instanceof CallError) return;
    state.current.isOpened = true;
    for (const prefix of initiallyOpenGroups(top)) open(prefix);
  }, [top]);
  useEffect(() => {
    const refreshState = state.current;
    if (revision === refreshState.readRevision) return;
    const refresh = async (): Promise<void> => {
      refreshState.readAt = performance.now();
      refreshState.readRevision = revision;
      for (const prefix of [...rowLimits.current.keys()]) await read(prefix);
    };
    clearTimeout(refreshState.timer);
    refreshState.timer = window.setTimeout(refresh, Math.max(0, refreshState.readAt + REFRESH_MS - performance.now()));
  }, [revision]);
  useEffect(() => {
    // A member that has just restarted serves local reads before it has applied its log again.
    const isBehind = (level: Level): boolean => level.revision < state.current.readRevision;
    const timer = setTimeout(() => {
      for (const [prefix, level] of levels) if (level instanceof CallError || isBehind(level)) void read(prefix);
    }, REFRESH_MS);
    return () => clearTimeout(timer);
  }, [levels]);
  return { levels, open, close };
}

const FIRST_ROWS_MAX = 20;

/** The groups that are open initially, limited to what fits on a screen. */
function initiallyOpenGroups({ rows }: Level): readonly Bytes[] {
  let freeRows = FIRST_ROWS_MAX - rows.length;
  const groups = rows.filter((row) => row.type === "group").toSorted((a, b) => b.count - a.count);
  const opened = groups.filter(({ count: keys }) => {
    const fits = keys <= freeRows;
    if (fits) freeRows -= keys;
    return fits;
  });
  return opened.map(({ prefix }) => prefix);
}
