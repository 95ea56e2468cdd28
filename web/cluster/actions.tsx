// The actions of the top bar: open a trace, back up, add a member, sign out.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Backup, BackupDownload } from "./backup.tsx";
import type { ClusterState } from "./cluster-state.ts";
import { Dialog } from "./dialog.tsx";
import { errorText } from "./error-text.ts";
import { CallError, type MemberCalls } from "./member-calls.ts";
import { AddMember, StartMember } from "./members/add-member.tsx";

interface ActionsProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
}

interface AvailableActions {
  readonly mayAdd: boolean;
  readonly mayBackUp: boolean;
  /** Undefined if no user is signed in. */
  readonly signOut: (() => void) | undefined;
}

export function Actions({ calls, state, mayAdd, mayBackUp, signOut }: ActionsProps & AvailableActions): JSX.Element {
  const [open, setOpen] = useState<"backup" | "member">();
  const close = (): void => setOpen(undefined);
  const [startCommand, setStartCommand] = useState<string>();
  /** The name of the backup that is being downloaded. */
  const [fileName, setFileName] = useState<string>();
  const onAdded = (command: string): void => {
    close();
    setStartCommand(command);
  };
  const startDownload = (name: string): void => {
    close();
    setFileName(name);
  };
  return (
    <>
      {mayAdd && (
        <button type="button" class="button" onClick={() => setOpen("member")}>
          Add a member
        </button>
      )}
      {mayBackUp && (
        <button
          type="button"
          class="button"
          aria-disabled={fileName !== undefined}
          onClick={() => fileName === undefined && setOpen("backup")}
        >
          Back up
        </button>
      )}
      <TraceButton calls={calls} />
      {signOut !== undefined && (
        <button type="button" class="button" onClick={signOut}>
          Sign out
        </button>
      )}
      {open === "backup" && <Backup state={state} close={close} start={startDownload} />}
      {open === "member" && <AddMember calls={calls} state={state} close={close} added={onAdded} />}
      {startCommand !== undefined && <StartMember command={startCommand} close={() => setStartCommand(undefined)} />}
      {fileName !== undefined && (
        <BackupDownload calls={calls} fileName={fileName} close={() => setFileName(undefined)} />
      )}
    </>
  );
}

/** Opens the trace viewer in a new tab. The trace is a blob URL, which is valid while this page stays open. */
function TraceButton({ calls }: Pick<ActionsProps, "calls">): JSX.Element {
  const [problem, setProblem] = useState("");
  const open = async (): Promise<void> => {
    try {
      const file = URL.createObjectURL(await calls.trace());
      window.open(`trace.html?${new URLSearchParams({ file })}`);
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      setProblem(errorText(error.message));
    }
  };
  return (
    <>
      <button type="button" class="button" onClick={open}>
        Open the last 30 s as a trace
      </button>
      {problem !== "" && (
        <Dialog title="The trace could not be loaded" close={() => setProblem("")}>
          <p class="problem">The request failed: {problem}</p>
        </Dialog>
      )}
    </>
  );
}
