// The confirmation dialog for a link from another version, whose seed and acts may give a different run here.
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

export interface VersionQuestion {
  /** The version of Keelson that made the link. */
  readonly version: string;
  readonly answer: (shouldRun: boolean) => void;
}

/** Escape declines to run the link. The page's keyboard shortcuts are disabled while the dialog is open. */
export function VersionDialog({ version, answer }: VersionQuestion): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      ref={dialog}
      class="version-dialog panel"
      aria-label="Link from another version"
      onClose={({ currentTarget }) => answer(currentTarget.returnValue === "run")}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <h2>This link was made by Keelson {version}</h2>
      <p>This is Keelson {KEELSON_VERSION}. The same seed and actions may give a different run here.</p>
      <form method="dialog">
        <button type="submit" class="button main" value="run">
          Run it anyway
        </button>
        <button type="submit" class="button">
          Start a new run
        </button>
      </form>
    </dialog>
  );
}
