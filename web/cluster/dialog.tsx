// A confirmation dialog. It closes with Escape, and restores the focus.
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorText } from "./error-text.ts";
import { CallError } from "./member-calls.ts";

const INDETERMINATE = "No response arrived. The change may or may not have been applied: check before you retry.";

export interface DialogProps {
  readonly title: string;
  readonly close: () => void;
  /** Omitted for a purely informational dialog. */
  readonly action?: {
    readonly label: string;
    readonly run: () => Promise<void>;
    readonly isDisabled?: boolean;
    /** The action is read-only. */
    readonly isRead?: true;
  };
  /** Settings that are shown beside the buttons. */
  readonly settings?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Dialog({ title, close, action, settings, children }: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState("");
  const [isRunning, setRunning] = useState(false);
  // A layout effect opens the dialog before the next frame, so that it receives the next keystroke.
  useLayoutEffect(() => {
    const previousFocus = document.activeElement;
    const dialog = element.current;
    dialog?.showModal();
    return () => {
      // Nothing outside of an open modal dialog can take the focus.
      dialog?.close();
      if (previousFocus instanceof HTMLElement) previousFocus.focus();
    };
  }, []);
  const run = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (action === undefined || isRunning) return;
    setRunning(true);
    setProblem("");
    try {
      await action.run();
      close();
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      setProblem(error.isIndeterminate && !action.isRead ? INDETERMINATE : errorText(error.message));
      setRunning(false);
    }
  };
  return (
    <dialog
      ref={element}
      aria-label={title}
      onClose={({ currentTarget }) => {
        if (currentTarget.isConnected) close();
      }}
    >
      <form onSubmit={run}>
        <h1>{title}</h1>
        {children}
        <p class="problem" role="alert">
          {problem}
        </p>
        <div class="buttons">
          {action !== undefined && (
            <button type="submit" class="button main" disabled={action.isDisabled} aria-disabled={isRunning}>
              {action.label}
            </button>
          )}
          <button type="button" class="button" onClick={() => element.current?.close()}>
            {action === undefined ? "Close" : "Cancel"}
          </button>
          {settings}
        </div>
      </form>
    </dialog>
  );
}
