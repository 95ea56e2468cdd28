// The actions on a member. Each first shows how many failures the cluster will tolerate afterwards.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ClusterState, MemberState } from "../cluster-state.ts";
import { Dialog } from "../dialog.tsx";
import { failuresText, leaderIn, toleranceOf } from "../headline.ts";
import type { MemberCalls } from "../member-calls.ts";
import { counted } from "../numbers.ts";

interface MemberActsProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
  readonly member: MemberState;
  readonly close: () => void;
}

type Act = "lead" | "promote" | "remove";

export function MemberActions({ calls, state, member, close }: MemberActsProps): JSX.Element {
  const { members } = state;
  const [chosen, choose] = useState<Act>();
  const voters = members.filter(({ isLearner }) => !isLearner);
  const leader = leaderIn(members);
  const id = BigInt(`0x${member.id}`).toString();
  const name = member.name || "the new member";
  const mayLead = member.isUp && !member.isLearner && member.id !== leader?.id;
  const acts: Readonly<Record<Act, { readonly label: string; readonly run: () => Promise<void> }>> = {
    lead: { label: `Make ${name} the leader`, run: () => calls.moveLeader(id) },
    promote: { label: `Promote ${name}`, run: () => calls.call("cluster/member/promote", { ID: id }) },
    remove: { label: `Remove ${name}`, run: () => calls.call("cluster/member/remove", { ID: id }) },
  };
  const option = (act: Act, text: string): JSX.Element => (
    <label class="option">
      <input type="radio" name="act" checked={chosen === act} onChange={() => choose(act)} />
      <span>{text}</span>
    </label>
  );
  const act = chosen === undefined ? undefined : acts[chosen];
  return (
    <Dialog
      title={member.name === "" ? "Change the new member" : `Change ${name}`}
      close={close}
      action={{
        label: act?.label ?? "Choose",
        run: act?.run ?? (async () => undefined),
        isDisabled: act === undefined,
      }}
    >
      <div class="options">
        {mayLead && option("lead", "Transfer leadership to this member. Writes pause briefly.")}
        {member.isLearner &&
          option("promote", "Promote this learner to a voting member. It must have caught up with the leader.")}
        {members.length > 1 &&
          option("remove", "Remove this member from the cluster. It cannot rejoin with its current data.")}
      </div>
      {chosen === "promote" && <Tolerance before={voters.length} after={voters.length + 1} />}
      {chosen === "remove" && !member.isLearner && <Tolerance before={voters.length} after={voters.length - 1} />}
    </Dialog>
  );
}

/** The tolerated failures before and after. */
export function Tolerance({ before, after }: { readonly before: number; readonly after: number }): JSX.Element {
  const row = (when: string, voters: number): JSX.Element => (
    <tr>
      <th scope="row">{when}</th>
      <td>{counted(voters, "voting member")}</td>
      <td>tolerates {failuresText(toleranceOf(voters))}</td>
    </tr>
  );
  return (
    <table class="tolerance">
      <tbody>
        {row("Now", before)}
        {row("Afterwards", after)}
      </tbody>
    </table>
  );
}
