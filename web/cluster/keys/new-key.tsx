// The dialog that creates a key if it doesn't already exist.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Rights } from "../../../src/server/ui/status.ts";
import type { Bytes } from "../bytes.ts";
import { Dialog } from "../dialog.tsx";
import type { MemberCalls } from "../member-calls.ts";
import { unescaped } from "./escapes.ts";
import { mayChange } from "./rights.ts";
import { EscapeNote } from "./value.tsx";
import { FormatChoice, useEditor, ValueField } from "./value-editor.tsx";
import { writeKey } from "./writes.ts";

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
  const run = async (): Promise<void> => {
    await writeKey(calls, { key, value: editor.value, seenRevision: 0 });
    select(key);
  };
  return (
    <Dialog
      title="Create a key"
      close={close}
      action={{ label: "Create", run, isDisabled: key === "" || !isPermitted }}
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
    </Dialog>
  );
}
