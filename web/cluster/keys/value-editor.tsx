// The controls for typing a value: the text field with the value's size, and the choice of its format.
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { pluralize } from "../numbers.ts";
import {
  bytesOfDraft,
  type Draft,
  decodedDraftOf,
  draftOf,
  escapedDraftOf,
  type Notation,
  pasteInto,
  textDraftOf,
} from "./draft.ts";
import { hasInvisibleCharacters } from "./escapes.ts";

const NOTES: Readonly<Record<Notation, string>> = {
  plain: "",
  crlf: "This value has CRLF line endings, which are also used for new lines.",
  escaped: "Invisible bytes are written as \\r or \\xNN, and a backslash as \\\\.",
};

export interface Editor {
  readonly draft: Draft;
  /** The bytes that the draft stands for. */
  readonly value: Bytes;
  readonly isChanged: boolean;
  readonly setDraft: (draft: Draft) => void;
}

/** Holds a draft. Later changes of `from` are ignored. */
export function useEditor(from: Bytes): Editor {
  const [initial] = useState(from);
  const [draft, setDraft] = useState(() => draftOf(initial));
  const value = useMemo(() => bytesOfDraft(draft), [draft]);
  return { draft, value, isChanged: value !== initial, setDraft };
}

interface ValueFieldProps {
  readonly editor: Editor;
  readonly rows: number;
  readonly autofocus?: boolean;
}

/** An insertion that bypassed the browser's undo history. */
interface Paste {
  readonly before: Draft;
  readonly after: Draft;
  /** The end of the selection that it replaced. */
  readonly end: number;
}

export function ValueField({ editor, rows, autofocus = false }: ValueFieldProps): JSX.Element {
  const { draft, value, setDraft } = editor;
  const field = useRef<HTMLTextAreaElement>(null);
  const caretAfterPaste = useRef<number>(undefined);
  const pastes = useRef<Paste[]>([]).current;
  useLayoutEffect(() => {
    const caret = caretAfterPaste.current;
    if (caret !== undefined) field.current?.setSelectionRange(caret, caret);
    caretAfterPaste.current = undefined;
  }, [draft]);
  // The browser would turn CR and CRLF into LF. All other insertions are left to the browser, which can undo them.
  const keepLineEndings = (event: Event, inserted: string): void => {
    if (field.current === null || !/[\r\n]/.test(inserted)) return;
    const { selectionStart: start, selectionEnd: end } = field.current;
    const pasted = pasteInto(draft, inserted, { start, end });
    if (pasted.draft.notation === draft.notation && !inserted.includes("\r")) return;
    event.preventDefault();
    caretAfterPaste.current = pasted.caret;
    pastes.push({ before: draft, after: pasted.draft, end });
    setDraft(pasted.draft);
  };
  const undoPaste = (event: KeyboardEvent): void => {
    const isUndo =
      (event.ctrlKey || event.metaKey) && !event.shiftKey && !event.altKey && event.key.toLowerCase() === "z";
    const last = pastes.at(-1);
    if (!isUndo || last?.after.text !== draft.text || last.after.notation !== draft.notation) return;
    event.preventDefault();
    pastes.pop();
    caretAfterPaste.current = last.end;
    setDraft(last.before);
  };
  return (
    <>
      <label>
        Value
        <textarea
          ref={field}
          class="code"
          rows={rows}
          value={draft.text}
          onInput={({ currentTarget }) => setDraft({ ...draft, text: currentTarget.value })}
          onPaste={(event) => keepLineEndings(event, event.clipboardData?.getData("text/plain") ?? "")}
          onBeforeInput={(event) => keepLineEndings(event, event.data ?? "")}
          onKeyDown={undoPaste}
          spellcheck={false}
          autofocus={autofocus}
        />
      </label>
      <p class="quiet">
        <span class="size">{pluralize(value.length, "byte")}</span> {NOTES[draft.notation]}
      </p>
      {draft.notation !== "escaped" && <TextHints editor={editor} />}
    </>
  );
}

/** Points out text that may not stand for the bytes that the user expects. */
function TextHints({ editor: { draft, setDraft } }: { readonly editor: Editor }): JSX.Element {
  return (
    <>
      {hasInvisibleCharacters(draft.text) && (
        <p>This text contains invisible characters. To see them, change the format.</p>
      )}
      {/\\x[0-9a-fA-F]{2}/.test(draft.text) && (
        <p>
          In text, \xNN is four characters.{" "}
          <button type="button" class="button" onClick={() => setDraft(decodedDraftOf(draft))}>
            Decode it as one byte
          </button>
        </p>
      )}
    </>
  );
}

/** Changing the format never changes the bytes, so "Text" is unavailable for bytes that a text field cannot hold. */
export function FormatChoice({ editor: { draft, value, setDraft } }: { readonly editor: Editor }): JSX.Element {
  const isEscaped = draft.notation === "escaped";
  const asText = useMemo(() => (isEscaped ? textDraftOf(value) : draft), [draft]);
  return (
    <div class="format" role="radiogroup" aria-label="Format">
      <label class="option">
        <input
          type="radio"
          name="format"
          checked={!isEscaped}
          disabled={asText === undefined}
          onChange={() => asText && setDraft(asText)}
        />
        Text
      </label>
      <label class="option">
        <input type="radio" name="format" checked={isEscaped} onChange={() => setDraft(escapedDraftOf(value))} />
        Escaped bytes
      </label>
    </div>
  );
}
