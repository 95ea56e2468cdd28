// A short summary of how two values differ.
import { type Bytes, bytesOf } from "../bytes.ts";
import { characterStart, truncateBytes } from "./escapes.ts";
import { flattenJson } from "./json.ts";

/** A part of a difference: the old and the new content. An ellipsis stands for omitted text. */
export interface Change {
  /** The path of a JSON field, or "" for the whole value. */
  readonly field: Bytes;
  readonly before?: Bytes;
  readonly after?: Bytes;
}

const EXCERPT_BYTES_MAX = 24;
const CONTEXT = 4;
const CHANGES_MAX = 6;
const ELLIPSIS = bytesOf("…");

/**
 * Returns the differences between two values, which are empty only if the values are identical. `before` is undefined
 * for a key's first version.
 */
export function changesBetween(before: Bytes | undefined, after: Bytes): readonly Change[] {
  if (before === after) return [];
  const [old, fresh] = [before === undefined ? new Map() : flattenJson(before), flattenJson(after)];
  const fieldChanges = old === undefined || fresh === undefined ? [] : changesOfFields(old, fresh);
  return fieldChanges.length > 0 ? fieldChanges : [changeOf("", before, after)];
}

function changesOfFields(before: ReadonlyMap<Bytes, Bytes>, after: ReadonlyMap<Bytes, Bytes>): readonly Change[] {
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => before.get(name) !== after.get(name),
  );
  const listed = changed.length <= CHANGES_MAX ? changed : changed.slice(0, CHANGES_MAX - 1);
  const changes = listed.map((name) => changeOf(shortened(name), before.get(name), after.get(name)));
  return listed === changed ? changes : [...changes, { field: `and ${changed.length - listed.length} more fields` }];
}

function changeOf(field: Bytes, before: Bytes | undefined, after: Bytes | undefined): Change {
  if (before !== undefined && after !== undefined) return { field, ...differingPart(before, after) };
  return {
    field,
    ...(before !== undefined && { before: shortened(before) }),
    ...(after !== undefined && { after: shortened(after) }),
  };
}

/** Only the differing part of long values, with a few bytes of context. */
function differingPart(before: Bytes, after: Bytes): { readonly before: Bytes; readonly after: Bytes } {
  if (before.length <= EXCERPT_BYTES_MAX && after.length <= EXCERPT_BYTES_MAX) return { before, after };
  const shorter = Math.min(before.length, after.length);
  let start = 0;
  while (start < shorter && before[start] === after[start]) start++;
  let end = 0;
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++;
  const cut = (bytes: Bytes): Bytes => {
    const from = characterStart(bytes, Math.max(0, start - CONTEXT));
    const length = Math.min(EXCERPT_BYTES_MAX, bytes.length - end + CONTEXT - from);
    return (from > 0 ? ELLIPSIS : "") + truncateBytes(bytes.slice(from), length);
  };
  return { before: cut(before), after: cut(after) };
}

function shortened(bytes: Bytes): Bytes {
  return truncateBytes(bytes, EXCERPT_BYTES_MAX * 1.5);
}
