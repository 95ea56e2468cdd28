// A confirmation dialog. It closes with Escape, and restores the focus.
//
// A change cannot be recalled once it has been sent, so the dialog stays open until it can report the outcome.
import { type ComponentChildren, createContext, type JSX } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorText } from "./error-text.ts";
import { CallError } from "./member-calls.ts";

const PENDING = "The request is pending, and can no longer be cancelled. Waiting for the cluster's response…";
const INDETERMINATE =
  "No response arrived, so the outcome is indeterminate. The change may or may not have been applied: check before you retry.";

/** While the page is hidden, its dialogs are closed but keep their state, because a modal dialog blocks all input. */
export const IsPageHidden = createContext(false);

export interface DialogAction {
  readonly label: string;
  /** Rejects with CallError. */
  readonly run: () => Promise<void>;
  readonly isDisabled?: boolean;
}

export interface DialogProps {
  readonly title: string;
  readonly close: () => void;
  /** Omitted for a purely informational dialog. */
  readonly action?: DialogAction;
  /** A second action, which the Enter key in a field does not trigger. */
  readonly alternative?: DialogAction | undefined;
  /** Whether the user has typed something. Escape and leaving the page then need a confirmation. */
  readonly hasDraft?: boolean;
  /** Settings that are shown beside the buttons. */
  readonly settings?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Dialog({ title, close, action, alternative, hasDraft, settings, children }: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState("");
  const [isPending, setPending] = useState(false);
  const isHidden = useContext(IsPageHidden);
  // A layout effect opens the dialog before the next frame, so that it receives the next keystroke.
  useLayoutEffect(() => {
    if (isHidden) return undefined;
    const previousFocus = document.activeElement;
    const dialog = element.current;
    dialog?.showModal();
    return () => {
      // Nothing outside of an open modal dialog can take the focus.
      dialog?.close();
      if (previousFocus instanceof HTMLElement) previousFocus.focus();
    };
  }, [isHidden]);
  useLayoutEffect(() => {
    if (!hasDraft) return undefined;
    const askBeforeLeaving = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", askBeforeLeaving);
    return () => removeEventListener("beforeunload", askBeforeLeaving);
  }, [hasDraft]);
  const perform = async (chosen: DialogAction | undefined): Promise<void> => {
    if (chosen === undefined || isPending) return;
    // The fields are disabled while the request is pending, so they cannot keep the focus.
    if (document.activeElement?.closest("fieldset")) element.current?.querySelector<HTMLElement>(".main")?.focus();
    setPending(true);
    setProblem("");
    try {
      await chosen.run();
      close();
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      setProblem(error.isIndeterminate ? INDETERMINATE : errorText(error.message));
    } finally {
      setPending(false);
    }
  };
  const onClose = (): void => {
    const dialog = element.current;
    if (!dialog?.isConnected || dialog.open || isHidden) return;
    // Browsers ignore `preventDefault` for a repeated Escape.
    if (isPending || (hasDraft && !confirm("Discard what you have typed?"))) dialog.showModal();
    else close();
  };
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    void perform(action);
  };
  return (
    <dialog
      ref={element}
      aria-label={title}
      onCancel={(event) => isPending && event.preventDefault()}
      onClose={onClose}
    >
      <form onSubmit={submit}>
        <h1>{title}</h1>
        <fieldset disabled={isPending}>{children}</fieldset>
        <p class="problem" role="alert">
          {problem}
        </p>
        {isPending && <p role="status">{PENDING}</p>}
        <div class="buttons">
          {action !== undefined && (
            <button type="submit" class="button main" disabled={action.isDisabled} aria-disabled={isPending}>
              {action.label}
            </button>
          )}
          {alternative !== undefined && (
            <button
              type="button"
              class="button"
              disabled={alternative.isDisabled}
              aria-disabled={isPending}
              onClick={() => perform(alternative)}
            >
              {alternative.label}
            </button>
          )}
          <button type="button" class="button" disabled={isPending} onClick={close}>
            {action === undefined ? "Close" : "Cancel"}
          </button>
          {settings}
        </div>
      </form>
    </dialog>
  );
}
