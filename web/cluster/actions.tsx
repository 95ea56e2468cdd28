// The actions of the top bar: open a trace, back up, add a member, sign out.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { toListenUrl } from "../../src/base/index.ts";
import type { ClusterState } from "./cluster-state.ts";
import { Dialog } from "./dialog.tsx";
import { CallError, type MemberCalls } from "./member-calls.ts";
import { Tolerance } from "./members/member-actions.tsx";
import { counted, size } from "./numbers.ts";
import { saveSnapshot } from "./snapshot.ts";

interface ActionsProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
}

interface Offers {
  readonly mayAdd: boolean;
  readonly mayBackUp: boolean;
  /** Undefined: no user is signed in. */
  readonly signOut: (() => void) | undefined;
}

export function Actions({ calls, state, mayAdd, mayBackUp, signOut }: ActionsProps & Offers): JSX.Element {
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

/** Opens the viewer beside this page, which keeps the trace while it is open. */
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

type OpenProps = ActionsProps & { readonly close: () => void };

function Backup({ calls, state, close }: OpenProps): JSX.Element {
  const [bytes, setBytes] = useState<number>();
  const own = state.members.find(({ id }) => id === state.answer?.self);
  const run = (): Promise<void> =>
    saveSnapshot(calls, { name: `${own?.name ?? "keelson"}-${own?.figures?.revision ?? 0}.db`, received: setBytes });
  return (
    <Dialog title="Back up the data" close={close} action={{ label: "Download", run, isRead: true }}>
      <p>
        A snapshot of {counted(own?.figures?.keys ?? 0, "key")} as {own?.name} has them, in etcd's format. It contains
        users and the hashes of their passwords.
      </p>
      <p class="quiet">
        {bytes === undefined ? (
          <>
            <code>keelson snapshot restore</code> makes a new cluster of it.
          </>
        ) : (
          `${size(bytes)} received`
        )}
      </p>
    </Dialog>
  );
}

/** By convention, the client port is one below the peer port: 2379 and 2380. */
function clientUrlBeside(peerUrl: string): string {
  return peerUrl.replace(/:(\d+)\/?$/, (_, port: string) => `:${Number(port) - 1}`);
}

function AddMember({ calls, state, close }: OpenProps): JSX.Element {
  const [url, setUrl] = useState("");
  const [isLearner, setLearner] = useState(true);
  const [added, setAdded] = useState<string>();
  const voters = state.members.filter((member) => !member.isLearner).length;
  if (added !== undefined)
    return (
      <Dialog title="Now start the member" close={close}>
        <p>The cluster expects it. On its machine, with a name of your choice:</p>
        <pre>{added}</pre>
        <p class="quiet">It also needs the security flags of the other members.</p>
      </Dialog>
    );
  const run = async (): Promise<void> => {
    await calls.call("cluster/member/add", { peerURLs: [url.trim()], isLearner });
    const others = state.members
      .filter(({ name }) => name !== "")
      .map(({ name, peerUrls }) => `${name}=${peerUrls[0]}`);
    const clientUrl = clientUrlBeside(url.trim());
    setAdded(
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
        Its peer URL, as the other members reach it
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
        <span>As a learner: it receives all data, and has no vote until you give it one.</span>
      </label>
      {!isLearner && <Tolerance before={voters} after={voters + 1} />}
    </Dialog>
  );
}
