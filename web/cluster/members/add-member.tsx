// The dialog that adds a member, and then shows the command that starts it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { toListenUrl } from "../../../src/base/index.ts";
import type { ClusterState } from "../cluster-state.ts";
import { Dialog } from "../dialog.tsx";
import type { MemberCalls } from "../member-calls.ts";
import { Tolerance } from "./tolerance.tsx";

interface AddMemberProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
  readonly close: () => void;
  /** Receives the command that starts the new member. */
  readonly added: (command: string) => void;
}

export function AddMember({ calls, state, close, added }: AddMemberProps): JSX.Element {
  const [url, setUrl] = useState("");
  const [isLearner, setLearner] = useState(true);
  const peerUrl = url.trim();
  const isValid = /^https?:\/\/[^/]+:\d+\/?$/.test(peerUrl);
  const voters = state.members.filter((member) => !member.isLearner);
  const run = async (): Promise<void> => {
    await calls.call("cluster/member/add", { peerURLs: [peerUrl], isLearner });
    added(startCommand(state, peerUrl));
  };
  return (
    <Dialog
      title="Add a member"
      close={close}
      hasDraft={peerUrl !== ""}
      action={{ label: "Add", run, isDisabled: !isValid }}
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
      {peerUrl !== "" && !isValid && (
        <p class="quiet">
          The URL must begin with http:// or https:// and end with a port, as in http://10.0.0.4:2380.
        </p>
      )}
      <label class="option">
        <input
          type="checkbox"
          checked={isLearner}
          onChange={({ currentTarget }) => setLearner(currentTarget.checked)}
        />
        <span>Add as a learner, which receives all data but does not vote until you promote it.</span>
      </label>
      {!isLearner && (
        <Tolerance before={voters} after={[...voters, { isUp: false }]} started={[...voters, { isUp: true }]} />
      )}
    </Dialog>
  );
}

export function StartMember({ command, close }: { readonly command: string; readonly close: () => void }): JSX.Element {
  return (
    <Dialog title="Now start the member" close={close}>
      <p>The member was added. Run this command on its machine, replacing NAME with a name of your choice:</p>
      <pre>{command}</pre>
      <p class="quiet">Add the same security flags that the other members use.</p>
    </Dialog>
  );
}

function startCommand({ members }: ClusterState, peerUrl: string): string {
  const others = members.filter(({ name }) => name !== "").map(({ name, peerUrls }) => `${name}=${peerUrls[0]}`);
  const clientUrl = defaultClientUrl(peerUrl);
  return [
    "keelson serve --name NAME --initial-cluster-state existing",
    `--initial-cluster ${[...others, `NAME=${peerUrl}`].join(",")}`,
    `--listen-peer-urls ${toListenUrl(peerUrl)} --initial-advertise-peer-urls ${peerUrl}`,
    `--listen-client-urls ${toListenUrl(clientUrl)} --advertise-client-urls ${clientUrl}`,
  ].join(" \\\n  ");
}

/** By convention, the client port is one below the peer port: 2379 and 2380. */
function defaultClientUrl(peerUrl: string): string {
  return peerUrl.replace(/:(\d+)\/?$/, (_, port: string) => `:${Number(port) - 1}`);
}
