// Keys and values on the page. No byte is dropped or replaced: invisible ones are shown as marked escapes.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type Bytes, bytesOf, hexOf, textOf } from "../bytes.ts";
import { pluralize } from "../numbers.ts";
import { distinctPieces, formatKey, type Layout, splitIntoPieces, truncateBytes, unescaped } from "./escapes.ts";

const LINE_BYTES_MAX = 400;
/** A longer name may not fit its column. It is then cut in the middle, because keys often differ only at their end. */
const WHOLE_NAME_MAX = 24;
const TAIL = 10;

interface EscapedProps {
  readonly bytes: Bytes;
  readonly layout?: Layout;
  /** JSON already escapes its backslashes, so they are shown as they were written. */
  readonly isJson?: boolean;
}

export function Escaped({ bytes, layout = "line", isJson = false }: EscapedProps): JSX.Element {
  return useMemo(() => {
    const pieces = isJson ? splitIntoPieces(bytes, layout) : distinctPieces(bytes, layout);
    return <>{pieces.map(({ text, isEscape }) => (isEscape ? <span class="escape">{text}</span> : text))}</>;
  }, [bytes, layout, isJson]);
}

/** Tells the user if the key or prefix that they typed contains escape sequences. */
export function EscapeNote({ typed }: { readonly typed: string }): JSX.Element | null {
  const bytes = unescaped(typed);
  if (bytes === bytesOf(typed)) return null;
  return (
    <p class="quiet">
      After escape sequences are decoded, this is{" "}
      <code>
        <Escaped bytes={truncateBytes(bytes, LINE_BYTES_MAX)} />
      </code>{" "}
      ({pluralize(bytes.length, "byte")}). For a literal backslash, type two backslashes.
    </p>
  );
}

/** Shows a value on one line, as text if possible and in hexadecimal otherwise. */
export function Value({ bytes }: { readonly bytes: Bytes }): JSX.Element {
  if (bytes === "") return <i class="quiet">empty</i>;
  const shown = truncateBytes(bytes, LINE_BYTES_MAX);
  if (textOf(shown) !== undefined) return <Escaped bytes={shown} />;
  return (
    <>
      <i class="quiet">{pluralize(bytes.length, "byte")}</i> {hexOf(bytes, 8)}
    </>
  );
}

/** A key on one line. */
export function KeyName({ bytes }: { readonly bytes: Bytes }): JSX.Element {
  const name = useMemo(() => formatKey(bytes), [bytes]);
  if (name.length <= WHOLE_NAME_MAX) return <>{name}</>;
  const tail = Array.from(name.slice(-2 * TAIL))
    .slice(-TAIL)
    .join("");
  return (
    <>
      <span class="for-readers">{name}</span>
      <span
        class="long-name"
        aria-hidden="true"
        data-head={name.slice(0, -tail.length).slice(0, LINE_BYTES_MAX)}
        data-tail={tail}
      />
    </>
  );
}
