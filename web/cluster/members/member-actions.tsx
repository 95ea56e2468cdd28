// The actions on a member. Each first shows how many failures the cluster will tolerate afterwards.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ListedMember } from "../../../src/server/ui/status.ts";
import type { ClusterState } from "../cluster-state.ts";
import { Dialog } from "../dialog.tsx";
import { findLeader } from "../headline.ts";
import type { MemberCalls } from "../member-calls.ts";
import { Tolerance } from "./tolerance.tsx";

interface MemberActionsProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
  readonly member: ListedMember;
  readonly close: () => void;
}

type ActionKind = "lead" | "promote" | "remove";

export function MemberActions({ calls, state, member, close }: MemberActionsProps): JSX.Element {
  const { members } = state;
  const [chosen, choose] = useState<ActionKind>();
  const voters = members.filter(({ isLearner }) => !isLearner);
  const otherVoters = voters.filter((voter) => voter.id !== member.id);
  const leader = findLeader(members);
  const id = BigInt(`0x${member.id}`).toString();
  const name = member.name || "the new member";
  const mayLead = member.isUp && !member.isLearner && member.id !== leader?.id;
  const remove = async (): Promise<void> => {
    await calls.call("cluster/member/remove", { ID: id });
    state.markRemoved(member.id);
  };
  const actions: Readonly<Record<ActionKind, { readonly label: string; readonly run: () => Promise<void> }>> = {
    lead: { label: `Make ${name} the leader`, run: () => calls.moveLeader(id) },
    promote: { label: `Promote ${name}`, run: () => calls.call("cluster/member/promote", { ID: id }) },
    remove: { label: `Remove ${name}`, run: remove },
  };
  const option = (kind: ActionKind, text: string): JSX.Element => (
    <label class="option">
      <input type="radio" name="act" checked={chosen === kind} onChange={() => choose(kind)} />
      <span>{text}</span>
    </label>
  );
  const selectedAction = chosen === undefined ? undefined : actions[chosen];
  return (
    <Dialog
      title={member.name === "" ? "Change the new member" : `Change ${name}`}
      close={close}
      action={{
        label: selectedAction?.label ?? "Choose",
        run: selectedAction?.run ?? (async () => undefined),
        isDisabled: selectedAction === undefined,
      }}
    >
      <div class="options">
        {mayLead && option("lead", "Transfer leadership to this member. Writes pause briefly.")}
        {member.isLearner &&
          option("promote", "Promote this learner to a voting member. It must have caught up with the leader.")}
        {option("remove", "Remove this member from the cluster. It cannot rejoin with its current data.")}
      </div>
      {chosen === "promote" && <Tolerance before={voters} after={[...otherVoters, member]} />}
      {chosen === "remove" && !member.isLearner && <Tolerance before={voters} after={otherVoters} />}
      {chosen === "remove" && member.id === state.answer?.self && (
        <p class="problem">
          {name} serves this page, which stops working when {name} is removed. You will have to open the page of another
          member.
        </p>
      )}
    </Dialog>
  );
}
