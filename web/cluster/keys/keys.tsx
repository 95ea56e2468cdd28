// The keys as a tree, with a search for prefixes.
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Rights } from "../../../src/server/ui/status.ts";
import { type Bytes, prefixEnd } from "../bytes.ts";
import { errorText } from "../error-text.ts";
import { useButtonList } from "../focus.ts";
import { type Leases, timeLeft } from "../leases.ts";
import { CallError, type MemberCalls } from "../member-calls.ts";
import { count, pluralize } from "../numbers.ts";
import { formatKey, truncateBytes, unescaped } from "./escapes.ts";
import { ROWS, type Row } from "./key-tree.ts";
import { mayReadPrefix, permittedKeys } from "./rights.ts";
import { useLevels } from "./use-levels.ts";
import { EscapeNote, KeyName, Value } from "./value.tsx";

interface KeysProps {
  readonly calls: MemberCalls;
  /** The keys are reloaded when this revision grows. */
  readonly revision: number;
  /** Why the list may be out of date, or undefined if it is current. */
  readonly staleReason: string | undefined;
  readonly rights: Rights;
  /** Opens the dialog for a new key. Undefined if the user cannot create one. */
  readonly create: (() => void) | undefined;
  readonly selected: Bytes | undefined;
  readonly select: (key: Bytes | undefined) => void;
  /** Undefined while the leases are unavailable. */
  readonly leases: Leases | undefined;
  /** An output parameter that is set to the lease IDs of the listed keys. */
  readonly listedLeaseIds: { current: readonly string[] };
  readonly now: number;
  /** A prefix, with escapes. */
  readonly search: string;
  readonly setSearch: (search: string) => void;
}

export function Keys(props: KeysProps): JSX.Element {
  const { calls, rights, revision, create, selected, select, leases, listedLeaseIds, now, search, setSearch } = props;
  const root = unescaped(search);
  const reader = permittedKeys(calls, rights);
  const { levels, open, close } = useLevels(reader, root, revision);
  const field = useRef<HTMLInputElement>(null);
  useSearchShortcut(field);
  const list = useButtonList<HTMLTableSectionElement>(() => field.current?.focus());
  // The list may not have loaded yet. If the request fails, the key's panel shows the error.
  const openMatch = async (): Promise<void> => {
    const found = await reader
      .range({ from: root, to: prefixEnd(root), limit: 1, keysOnly: true })
      .catch(() => undefined);
    select(found?.count === 1 ? found.kvs[0]?.key : root);
  };
  const onSearchKey = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && root !== "") void openMatch();
    if (event.key !== "ArrowDown") return;
    event.preventDefault();
    list.ref.current?.querySelector("button")?.focus();
  };
  const top = levels.get(root);
  const loaded = top instanceof CallError ? undefined : top;
  const isEmpty = loaded?.rows.length === 0;
  const mayBeDeleted = root !== "" && loaded?.rows.every((row) => row.type !== "key" || row.key !== root);
  const isWhole = mayReadPrefix(rights, root);
  const listedLeases = new Set<string>();
  const leaseTtlText = (id = "0"): string => {
    if (id === "0") return "";
    const lease = BigInt(id).toString(16);
    listedLeases.add(lease);
    return timeLeft(leases, lease, now) ?? "yes";
  };
  const renderLevel = (prefix: Bytes, depth: number): readonly JSX.Element[] => {
    const level = levels.get(prefix);
    if (level === undefined) return [<Note key={`${prefix}…`} depth={depth} text="Reading" />];
    if (level instanceof CallError) return [<Note key={`${prefix}!`} depth={depth} text={errorText(level.message)} />];
    const rows = level.rows.flatMap((row): JSX.Element[] => {
      if (row.type === "key")
        return [
          <KeyRow
            left={leaseTtlText(row.kv?.lease)}
            key={row.key}
            row={row}
            parentPrefix={prefix}
            depth={depth}
            isSelected={row.key === selected}
            select={select}
          />,
        ];
      const isOpen = levels.has(row.prefix);
      const toggle = (): void => (isOpen ? close(row.prefix) : open(row.prefix));
      return [
        <GroupRow
          key={`${row.prefix}/`}
          row={row}
          parentPrefix={prefix}
          depth={depth}
          isOpen={isOpen}
          toggle={toggle}
        />,
        ...(isOpen ? renderLevel(row.prefix, depth + 1) : []),
      ];
    });
    if (level.next === undefined) return rows;
    const more = (): void => open(prefix, level.rows.length + ROWS);
    return [...rows, <MoreRow key={`${prefix}+`} depth={depth} remaining={level.remaining} more={more} />];
  };
  const rows = top === undefined ? [] : renderLevel(root, 0);
  listedLeaseIds.current = [...listedLeases];
  return (
    <div class="keys">
      <div class="search">
        <svg width="13" height="13" viewBox="0 0 13 13" aria-hidden="true">
          <path
            d="M9 9l3.2 3.2M5.3 9.6a4.3 4.3 0 1 1 0-8.6 4.3 4.3 0 0 1 0 8.6z"
            fill="none"
            stroke="currentColor"
            stroke-width="1.5"
          />
        </svg>
        <input
          ref={field}
          type="search"
          placeholder="Key or prefix"
          aria-label="Key or prefix"
          spellcheck={false}
          autocapitalize="none"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
          onKeyDown={onSearchKey}
        />
        <span class="quiet">
          {loaded !== undefined &&
            (isWhole
              ? `${pluralize(loaded.count, "key")} at revision ${count(loaded.revision)}`
              : `${pluralize(loaded.count, "key")} that you can read`)}
        </span>
        {create !== undefined && (
          <button type="button" class="plain" onClick={create}>
            New key
          </button>
        )}
      </div>
      <EscapeNote typed={search} />
      {props.staleReason !== undefined && <p class="problem">This list may be out of date: {props.staleReason}.</p>}
      {isEmpty && <Empty prefix={root} isWhole={isWhole} />}
      {!isEmpty && (
        <div class="scroll">
          <table onKeyDown={toggleGroup}>
            <thead>
              <tr>
                <th scope="col">Key</th>
                <th scope="col">Value</th>
                <th scope="col" class="number">
                  Revision
                </th>
                <th scope="col" class="number lease">
                  Lease
                </th>
              </tr>
            </thead>
            <tbody {...list}>{rows}</tbody>
          </table>
        </div>
      )}
      {mayBeDeleted && (
        <p>
          <button type="button" class="button" onClick={() => select(root)}>
            Show the history of this exact key
          </button>
        </p>
      )}
    </div>
  );
}

function Empty({ prefix, isWhole }: { readonly prefix: Bytes; readonly isWhole: boolean }): JSX.Element {
  if (prefix === "" && !isWhole)
    return (
      <div class="empty">
        <p>There are no keys that you can read.</p>
      </div>
    );
  if (prefix !== "")
    return (
      <div class="empty">
        <p>
          No key {!isWhole && "that you can read "}begins with <code>{formatKey(truncateBytes(prefix, 200))}</code>.
        </p>
      </div>
    );
  return (
    <div class="empty">
      <h2>There are no keys yet</h2>
      <p>Create a key from a terminal:</p>
      <pre>{`keelson --endpoints ${location.origin} put greeting hello`}</pre>
      <p class="quiet">
        You can also use etcdctl. In a clone of the repository, the CLI is <code>bin/keelson</code>.
      </p>
    </div>
  );
}

interface RowPosition {
  /** The prefix that the rows above already show. */
  readonly parentPrefix: Bytes;
  readonly depth: number;
}

const indent = (depth: number) => ({ paddingLeft: `${depth * 1.375}rem` });

/** The rest of the key after the group's prefix; the whole key if that is empty. */
function withoutGroupPrefix(key: Bytes, { parentPrefix, depth }: RowPosition): Bytes {
  return (depth > 0 && key.slice(parentPrefix.length)) || key;
}

function GroupRow({
  row,
  parentPrefix,
  depth,
  isOpen,
  toggle,
}: RowPosition & {
  readonly row: Row & { type: "group" };
  readonly isOpen: boolean;
  readonly toggle: () => void;
}): JSX.Element {
  return (
    <tr class="group">
      <td>
        <button type="button" class="row" aria-expanded={isOpen} style={indent(depth)} onClick={toggle}>
          <span class="twist" aria-hidden="true" />
          <KeyName bytes={withoutGroupPrefix(row.prefix, { parentPrefix, depth })} />
        </button>
      </td>
      <td class="quiet" colSpan={3}>
        {pluralize(row.count, "key")}
      </td>
    </tr>
  );
}

function KeyRow({
  row: { key, kv },
  parentPrefix,
  depth,
  left,
  isSelected,
  select,
}: RowPosition & {
  readonly row: Row & { type: "key" };
  /** The remaining TTL of the key's lease, or "" if it has none. */
  readonly left: string;
  readonly isSelected: boolean;
  readonly select: (key: Bytes) => void;
}): JSX.Element {
  return (
    <tr class="key" data-selected={isSelected || undefined} onClick={() => select(key)}>
      <td>
        <button
          type="button"
          class="row"
          aria-current={isSelected || undefined}
          style={indent(depth)}
          title={formatKey(truncateBytes(key, 1000))}
        >
          <KeyName bytes={withoutGroupPrefix(key, { parentPrefix, depth })} />
        </button>
      </td>
      <td class="value">
        {kv === undefined ? <span class="quiet">select the key to load its value</span> : <Value bytes={kv.value} />}
      </td>
      <td class="number quiet">{kv === undefined ? "" : count(kv.modRevision)}</td>
      <td class="number lease quiet">{left}</td>
    </tr>
  );
}

function MoreRow({
  depth,
  remaining,
  more,
}: {
  readonly depth: number;
  readonly remaining: number;
  readonly more: () => void;
}): JSX.Element {
  return (
    <tr>
      <td colSpan={4}>
        <button type="button" class="row more" style={indent(depth)} onClick={more}>
          Show more: {pluralize(remaining, "key")} left
        </button>
      </td>
    </tr>
  );
}

function Note({ depth, text }: { readonly depth: number; readonly text: string }): JSX.Element {
  return (
    <tr>
      <td colSpan={4} class="quiet">
        <span style={indent(depth)}>{text}</span>
      </td>
    </tr>
  );
}

/** The right and left arrow keys open and close a group. */
function toggleGroup(event: KeyboardEvent): void {
  const button = event.target as HTMLButtonElement;
  const opposite = { ArrowRight: "false", ArrowLeft: "true" }[event.key];
  if (button.getAttribute("aria-expanded") !== opposite) return;
  event.preventDefault();
  button.click();
}

/** The slash key focuses the search field. */
function useSearchShortcut(field: { readonly current: HTMLInputElement | null }): void {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== "/" || (event.target instanceof Element && event.target.matches("input, textarea, select")))
        return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}
