// The rendering of phrases from src/lab/explain.
import type { JSX } from "preact";
import type { Phrase } from "../../src/lab/explain/index.ts";

/** Renders a phrase. Text from users and programs is never interpreted as markup. */
export function PhraseText({ phrase }: { readonly phrase: Phrase }): JSX.Element {
  return (
    <>
      {phrase.map((part, index) => {
        if (typeof part === "string") return part;
        return "code" in part ? <code key={index}>{part.code}</code> : <strong key={index}>{part.strong}</strong>;
      })}
    </>
  );
}
