// The dialog that creates a key if it doesn't already exist.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Rights } from "../../../src/server/ui/status.ts";
import type { Bytes } from "../bytes.ts";
import { Dialog } from "../dialog.tsx";
import type { KeyValue, MemberCalls } from "../member-calls.ts";
import { ConflictView } from "./conflict-view.tsx";
import { unescaped } from "./escapes.ts";
import { mayChange } from "./rights.ts";
import { EscapeNote } from "./value.tsx";
import { FormatChoice, useEditor, ValueField } from "./value-editor.tsx";
import { useConditionalWrite } from "./writes.ts";

export interface NewKeyProps {
  readonly calls: MemberCalls;
  readonly rights: Rights;
  readonly prefix: string;
  readonly close: () => void;
  readonly select: (key: Bytes) => void;
}

export function NewKey({ calls, rights, prefix, close, select }: NewKeyProps): JSX.Element {
  const [name, setName] = useState(prefix);
  const editor = useEditor("");
  const key = unescaped(name);
  const isPermitted = mayChange(rights, key);
  const { write, conflict: lastConflict } = useConditionalWrite(calls);
  const conflict = lastConflict?.key === key ? lastConflict : undefined;
  const saveOver = (seen: KeyValue | undefined) => async (): Promise<void> => {
    await write({ key, value: editor.value, seen });
    select(key);
  };
  return (
    <Dialog
      title="Create a key"
      close={close}
      action={{ label: "Create", run: saveOver(undefined), isDisabled: key === "" || !isPermitted }}
      alternative={conflict && { label: "Overwrite", run: saveOver(conflict.found) }}
      hasDraft={editor.isChanged || name !== prefix}
      settings={<FormatChoice editor={editor} />}
    >
      <label>
        Key
        <input
          class="code"
          value={name}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
          spellcheck={false}
          autofocus
        />
      </label>
      <EscapeNote typed={name} />
      {key !== "" && !isPermitted && <p class="quiet">You don't have permission to create this key.</p>}
      <ValueField editor={editor} rows={5} />
      {conflict !== undefined && <ConflictView conflict={conflict} />}
    </Dialog>
  );
}
