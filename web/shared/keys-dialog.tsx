// The dialog that lists a page's keyboard shortcuts. The `?` key opens it.
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/** Keys and their effects. Keys with the same effect are separated by spaces. */
export type ShortcutList = readonly (readonly [keys: string, effect: string])[];

export interface KeysDialogProps {
  readonly keys: ShortcutList;
  readonly onClose: () => void;
  /** Additional help, on mouse actions. */
  readonly children?: ComponentChildren;
}

/**
 * Disables the page's shortcuts while the dialog is open, so that Escape reaches the dialog. The `?` key still
 * propagates, because it closes the dialog.
 */
function blockPageShortcuts(event: KeyboardEvent): void {
  if (event.key !== "?") event.stopPropagation();
}

export function KeysDialog({ keys, onClose, children }: KeysDialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const previousFocus = document.activeElement;
    dialog.current?.showModal();
    // Restore the focus: the browser doesn't when an open dialog is removed.
    return () => previousFocus instanceof HTMLElement && previousFocus.focus();
  }, []);
  return (
    <dialog ref={dialog} class="keys-dialog panel" aria-label="Keys" onClose={onClose} onKeyDown={blockPageShortcuts}>
      <h2>Keys</h2>
      <dl>
        {keys.map(([names, effect]) => (
          <div key={names}>
            <dt>
              {names.split(" ").map((name) => (
                <kbd key={name}>{name}</kbd>
              ))}
            </dt>
            <dd>{effect}</dd>
          </div>
        ))}
      </dl>
      {children}
      <form method="dialog">
        <button type="submit" class="button">
          Close
        </button>
      </form>
    </dialog>
  );
}
