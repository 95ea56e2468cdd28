// A whole value with its size, as JSON, text or hexadecimal bytes.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type Bytes, hexOf, textOf } from "../bytes.ts";
import { pluralize } from "../numbers.ts";
import { characterStart } from "./escapes.ts";
import { indentedJson } from "./json.ts";
import { Escaped } from "./value.tsx";

const TEXT_SHOWN_MAX = 50_000;
const BYTES_SHOWN_MAX = 4096;

type Form = "JSON" | "Text" | "Bytes";

/** The forms in which a value can be shown, the default first. */
export function displayForms(value: Bytes): readonly Form[] {
  if (textOf(value) === undefined) return ["Bytes", "Text"];
  return indentedJson(value) === undefined ? ["Text", "Bytes"] : ["JSON", "Text", "Bytes"];
}

/** An undefined value stands for a deleted key. */
export function ValueView({ value, form }: { readonly value: Bytes | undefined; readonly form: Form }): JSX.Element {
  const formatted = useMemo(() => (value && form === "JSON" ? indentedJson(value) : value), [value, form]);
  if (value === undefined || formatted === undefined) return <p class="value-shown quiet">deleted</p>;
  if (value === "") return <p class="value-shown quiet">empty</p>;
  const shown = formatted.slice(0, form === "Bytes" ? BYTES_SHOWN_MAX : characterStart(formatted, TEXT_SHOWN_MAX));
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls */}
      <pre class="value-shown" tabIndex={0}>
        {form === "Bytes" ? hexOf(shown) : <Escaped bytes={shown} layout="lines" isJson={form === "JSON"} />}
      </pre>
      <p class="quiet">
        {pluralize(value.length, "byte")}
        {value.endsWith("\n") && ", with a line break at the end"}
        {shown.length < formatted.length && ". Showing only the beginning."}
      </p>
    </>
  );
}
