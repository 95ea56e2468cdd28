// The dialogs that change or delete a key.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { Dialog } from "../dialog.tsx";
import type { KeyValue, MemberCalls } from "../member-calls.ts";
import { count } from "../numbers.ts";
import { Changes } from "./changes.tsx";
import { ConflictView } from "./conflict-view.tsx";
import { formatKey, truncateBytes } from "./escapes.ts";
import { isJson } from "./json.ts";
import { FormatChoice, useEditor, ValueField } from "./value-editor.tsx";
import { useConditionalWrite } from "./writes.ts";

const TITLE_BYTES_MAX = 80;

interface KeyDialogProps {
  readonly calls: MemberCalls;
  readonly name: Bytes;
  /** Undefined if the key doesn't exist. */
  readonly current: KeyValue | undefined;
  readonly close: () => void;
}

/** The dialog for editing a value. `from` is the editor's initial content. */
export function Edit(props: KeyDialogProps & { readonly from: Bytes; readonly saved: () => void }): JSX.Element {
  const { calls, name, current, from, close, saved } = props;
  // Remember the version that the user saw, so that saving cannot overwrite a concurrent change.
  const [original] = useState(current);
  const editor = useEditor(from);
  const { value } = editor;
  const [confirmedValue, setConfirmedValue] = useState<Bytes>();
  const { write, conflict } = useConditionalWrite(calls);
  const replaced = conflict === undefined ? original : conflict.found;
  const breaksJson = useMemo(
    () => replaced !== undefined && isJson(replaced.value) && !isJson(value),
    [replaced, value],
  );
  // After a concurrent change, saving replaces nothing and only reports the conflict.
  const willConflict = conflict === undefined && current?.modRevision !== original?.modRevision;
  const needsConfirmation = breaksJson && !willConflict;
  const isDisabled = needsConfirmation && confirmedValue !== value;
  const saveOver = (seen: KeyValue | undefined) => (): Promise<void> => write({ key: name, value, seen }).then(saved);
  return (
    <Dialog
      title={`Save ${titleOf(name)}`}
      close={close}
      action={{ label: "Save", run: saveOver(original), isDisabled }}
      alternative={
        conflict && { label: replaced ? "Overwrite" : "Create without a lease", run: saveOver(replaced), isDisabled }
      }
      hasDraft={editor.isChanged}
      settings={<FormatChoice editor={editor} />}
    >
      <ValueField editor={editor} rows={conflict === undefined ? 10 : 5} autofocus />
      <p class="changes">
        <Changes before={replaced?.value} after={value} same="no change" />
      </p>
      {conflict === undefined ? <Condition original={original} /> : <ConflictView conflict={conflict} />}
      {hasLease(replaced) && <p class="quiet">The key keeps its lease.</p>}
      {hasLease(original) && !hasLease(replaced) && (
        <p class="problem">The key had a lease when you opened it, but will now never expire.</p>
      )}
      {needsConfirmation && (
        <>
          <p class="problem" role="status">
            The current value is valid JSON, but the new value is not. Applications that parse it may fail.
          </p>
          <label class="option">
            <input
              type="checkbox"
              checked={confirmedValue === value}
              onChange={({ currentTarget }) => setConfirmedValue(currentTarget.checked ? value : undefined)}
            />
            <span>Replace it with invalid JSON anyway</span>
          </label>
        </>
      )}
    </Dialog>
  );
}

function Condition({ original }: { readonly original: KeyValue | undefined }): JSX.Element {
  return (
    <p class="quiet">
      {original === undefined
        ? "The key is created without a lease, and only if it still doesn't exist."
        : `The value is saved only if the key has not changed since revision ${count(original.modRevision)}.`}
    </p>
  );
}

function hasLease(kv: KeyValue | undefined): boolean {
  return kv !== undefined && kv.lease !== "0";
}

export function Delete({ calls, name, current, close }: KeyDialogProps): JSX.Element {
  const [original] = useState(current);
  const { write, conflict } = useConditionalWrite(calls);
  const remove = (seen: KeyValue | undefined) => (): Promise<void> => write({ key: name, value: undefined, seen });
  return (
    <Dialog
      title={`Delete ${titleOf(name)}?`}
      close={close}
      action={{ label: "Delete", run: remove(original) }}
      alternative={conflict?.found && { label: "Delete anyway", run: remove(conflict.found) }}
    >
      <p>You can restore the value from the key's history until that history is compacted.</p>
      {conflict !== undefined && <ConflictView conflict={conflict} />}
    </Dialog>
  );
}

function titleOf(key: Bytes): string {
  return formatKey(truncateBytes(key, TITLE_BYTES_MAX));
}
