// The backup dialogs: a confirmation, and the progress of the download, during which the page stays usable.
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type ClusterState, isMajorityUp } from "./cluster-state.ts";
import { Dialog } from "./dialog.tsx";
import { errorText } from "./error-text.ts";
import { CallError, type MemberCalls } from "./member-calls.ts";
import { pluralize, size } from "./numbers.ts";
import { type Progress, saveSnapshot } from "./snapshot.ts";

interface BackupProps {
  readonly state: ClusterState;
  readonly close: () => void;
  /** Starts the download of a file with this name. */
  readonly start: (fileName: string) => void;
}

export function Backup({ state, close, start }: BackupProps): JSX.Element {
  const { name = "keelson", figures } = state.members.find(({ id }) => id === state.answer?.self) ?? {};
  const run = async (): Promise<void> => start(`${name}-${figures?.revision ?? 0}.db`);
  return (
    <Dialog title="Back up the data" close={close} action={{ label: "Download", run }}>
      <p>
        A snapshot of {pluralize(figures?.keys ?? 0, "key")} from {name}, in etcd's format. It contains users and their
        password hashes.
      </p>
      {!isMajorityUp(state.members) && (
        <p class="problem">
          {name} cannot reach a quorum, so this backup may be missing recent writes. If other members are running, back
          up the one with the highest revision.
        </p>
      )}
      <p class="quiet">
        <code>keelson snapshot restore</code> creates a new cluster from the snapshot.
      </p>
    </Dialog>
  );
}

interface DownloadProps {
  readonly calls: MemberCalls;
  readonly fileName: string;
  readonly close: () => void;
}

/** Downloads a backup while it is mounted. Closing it cancels the download. */
export function BackupDownload({ calls, fileName, close }: DownloadProps): JSX.Element {
  const [progress, setProgress] = useState<Progress>();
  const [problem, setProblem] = useState("");
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const previousFocus = document.activeElement;
    const dialog = element.current;
    dialog?.show();
    return () => {
      if (dialog?.contains(document.activeElement) && previousFocus instanceof HTMLElement) previousFocus.focus();
    };
  }, []);
  useLayoutEffect(() => {
    const controller = new AbortController();
    saveSnapshot(calls, { fileName, signal: controller.signal, progressed: setProgress }).then(close, (error) => {
      if (controller.signal.aborted) return;
      if (!(error instanceof CallError)) throw error;
      setProblem(`The backup failed, and no file was saved: ${errorText(error.message)}`);
    });
    return () => controller.abort();
  }, []);
  return (
    <dialog ref={element} class="download" aria-label="Backup" onKeyDown={({ key }) => key === "Escape" && close()}>
      <h2>Backup {fileName}</h2>
      {problem === "" && (
        <>
          {progress === undefined ? (
            <progress aria-label="Received" />
          ) : (
            <progress aria-label="Received" value={progress.receivedBytes} max={progress.totalBytes} />
          )}
          <p class="quiet">
            {progress === undefined
              ? "Waiting for the member"
              : `${size(progress.receivedBytes)} of ${size(progress.totalBytes)} received`}
          </p>
        </>
      )}
      <p class="problem" role="alert">
        {problem}
      </p>
      <button type="button" class="button" onClick={close}>
        {problem === "" ? "Cancel" : "Close"}
      </button>
    </dialog>
  );
}
