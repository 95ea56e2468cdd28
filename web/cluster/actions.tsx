// The actions of the top bar: open a trace, back up, add a member, sign out.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { toListenUrl } from "../../src/base/index.ts";
import type { ClusterState } from "./cluster-state.ts";
import { Dialog } from "./dialog.tsx";
import { CallError, type MemberCalls } from "./member-calls.ts";
import { Tolerance } from "./members/member-actions.tsx";
import { pluralize, size } from "./numbers.ts";
import { saveSnapshot } from "./snapshot.ts";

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
  return (
    <>
      {mayAdd && (
        <button type="button" class="button" onClick={() => setOpen("member")}>
          Add a member
        </button>
      )}
      {mayBackUp && (
        <button type="button" class="button" onClick={() => setOpen("backup")}>
          Back up
        </button>
      )}
      <TraceButton calls={calls} />
      {signOut !== undefined && (
        <button type="button" class="button" onClick={signOut}>
          Sign out
        </button>
      )}
      {open === "backup" && <Backup calls={calls} state={state} close={close} />}
      {open === "member" && <AddMember calls={calls} state={state} close={close} />}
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
      setProblem("");
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      setProblem(error.message);
    }
  };
  return (
    <button type="button" class="button" onClick={open}>
      {problem || "Open the last 30 s as a trace"}
    </button>
  );
}

type ActionDialogProps = ActionsProps & { readonly close: () => void };

function Backup({ calls, state, close }: ActionDialogProps): JSX.Element {
  const [bytes, setBytes] = useState<number>();
  const servingMember = state.members.find(({ id }) => id === state.answer?.self);
  const run = (): Promise<void> =>
    saveSnapshot(calls, {
      name: `${servingMember?.name ?? "keelson"}-${servingMember?.figures?.revision ?? 0}.db`,
      received: setBytes,
    });
  return (
    <Dialog title="Back up the data" close={close} action={{ label: "Download", run, isRead: true }}>
      <p>
        A snapshot of {pluralize(servingMember?.figures?.keys ?? 0, "key")} from {servingMember?.name}, in etcd's
        format. It contains users and their password hashes.
      </p>
      <p class="quiet">
        {bytes === undefined ? (
          <>
            <code>keelson snapshot restore</code> creates a new cluster from the snapshot.
          </>
        ) : (
          `${size(bytes)} received`
        )}
      </p>
    </Dialog>
  );
}

/** By convention, the client port is one below the peer port: 2379 and 2380. */
function defaultClientUrl(peerUrl: string): string {
  return peerUrl.replace(/:(\d+)\/?$/, (_, port: string) => `:${Number(port) - 1}`);
}

function AddMember({ calls, state, close }: ActionDialogProps): JSX.Element {
  const [url, setUrl] = useState("");
  const [isLearner, setLearner] = useState(true);
  const [startCommand, setStartCommand] = useState<string>();
  const voters = state.members.filter((member) => !member.isLearner).length;
  if (startCommand !== undefined)
    return (
      <Dialog title="Now start the member" close={close}>
        <p>The member was added. Run this command on its machine, replacing NAME with a name of your choice:</p>
        <pre>{startCommand}</pre>
        <p class="quiet">Add the same security flags that the other members use.</p>
      </Dialog>
    );
  const run = async (): Promise<void> => {
    await calls.call("cluster/member/add", { peerURLs: [url.trim()], isLearner });
    const others = state.members
      .filter(({ name }) => name !== "")
      .map(({ name, peerUrls }) => `${name}=${peerUrls[0]}`);
    const clientUrl = defaultClientUrl(url.trim());
    setStartCommand(
      [
        "keelson serve --name NAME --initial-cluster-state existing",
        `--initial-cluster ${[...others, `NAME=${url.trim()}`].join(",")}`,
        `--listen-peer-urls ${toListenUrl(url.trim())} --initial-advertise-peer-urls ${url.trim()}`,
        `--listen-client-urls ${toListenUrl(clientUrl)} --advertise-client-urls ${clientUrl}`,
      ].join(" \\\n  "),
    );
    await new Promise<void>(() => undefined); // the dialog stays open, and shows the next step
  };
  return (
    <Dialog
      title="Add a member"
      close={close}
      action={{ label: "Add", run, isDisabled: !/^https?:\/\/[^/]+:\d+\/?$/.test(url.trim()) }}
    >
      <label>
        The peer URL at which other members reach the new member
        <input
          class="code"
          placeholder="http://10.0.0.4:2380"
          value={url}
          onInput={({ currentTarget }) => setUrl(currentTarget.value)}
          autofocus
        />
      </label>
      <label class="option">
        <input
          type="checkbox"
          checked={isLearner}
          onChange={({ currentTarget }) => setLearner(currentTarget.checked)}
        />
        <span>Add as a learner, which receives all data but does not vote until you promote it.</span>
      </label>
      {!isLearner && <Tolerance before={voters} after={voters + 1} />}
    </Dialog>
  );
}
