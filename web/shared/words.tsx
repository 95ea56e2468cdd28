// Sentences of src/lab/explain, set in type.
import type { JSX } from "preact";
import type { Phrase } from "../../src/lab/explain/index.ts";

/** A phrase. What users and programs wrote is text of its own, never markup. */
export function Words({ phrase }: { readonly phrase: Phrase }): JSX.Element {
  return (
    <>
      {phrase.map((part, place) => {
        if (typeof part === "string") return part;
        return "code" in part ? <code key={place}>{part.code}</code> : <strong key={place}>{part.strong}</strong>;
      })}
    </>
  );
}
