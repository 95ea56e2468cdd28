// Keys and values on the page. No byte is dropped or replaced: invisible ones are shown as marked escapes.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type Bytes, hexOf, textOf } from "../bytes.ts";
import { pluralize } from "../numbers.ts";
import { formatKey, type Layout, splitIntoPieces, truncateBytes } from "./escapes.ts";

const LINE_BYTES_MAX = 400;
/** A longer name may not fit its column. It is then cut in the middle, because keys often differ only at their end. */
const WHOLE_NAME_MAX = 24;
const TAIL = 10;

export function Escaped({ bytes, layout = "line" }: { readonly bytes: Bytes; readonly layout?: Layout }): JSX.Element {
  return useMemo(
    () => (
      <>
        {splitIntoPieces(bytes, layout).map(({ text, isEscape }) =>
          isEscape ? <span class="escape">{text}</span> : text,
        )}
      </>
    ),
    [bytes, layout],
  );
}

/** Shows a value on one line, as text if possible and in hexadecimal otherwise. */
export function Value({ bytes }: { readonly bytes: Bytes }): JSX.Element {
  if (bytes === "") return <span class="quiet">empty</span>;
  const shown = truncateBytes(bytes, LINE_BYTES_MAX);
  if (textOf(shown) !== undefined) return <Escaped bytes={shown} />;
  return (
    <>
      <span class="quiet">{pluralize(bytes.length, "byte")}</span> {hexOf(bytes, 8)}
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
