// The cluster according to a member's files, before the member has started.
import type { MemberAttributes, MemberId } from "../../../base/index.ts";
import type { LogIndex, Membership, Term } from "../../../raft/index.ts";
import { ClusterState } from "../cluster/cluster-state.ts";
import { decodeProposal } from "../commands/command-codec.ts";
import { firstMembership, memberIdOf, type ReplicaStorage } from "../options.ts";
import { lastRecoveredIndex, type RecoveredStore } from "./recover-store.ts";

type RecoveredLog = Pick<ReplicaStorage, "recovered" | "firstMembers">;

/** Entries count whether or not they are committed. */
export interface RecordedMembership {
  /** It may include members that were removed since the store's last commit. */
  readonly members: readonly Pick<MemberAttributes, "id" | "name" | "peerUrls">[];
  readonly voters: readonly MemberId[];
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
}

/** Decodes the entries that the store hasn't applied, and changes nothing. */
export function recordedMembership({ store, initial }: RecoveredStore, log: RecoveredLog): RecordedMembership {
  const { entries, snapshot } = log.recovered;
  const membership = latestMembership(log);
  const applied = new ClusterState(store, membership, log.firstMembers).members();
  const members = new Map(applied.map(({ id, name, peerUrls }) => [id, { id, name, peerUrls }]));
  for (const entry of entries) {
    const command =
      entry.type === "command" && entry.index > store.appliedIndex ? decodeProposal(entry.command) : undefined;
    if (command?.type === "bootstrap") for (const member of command.members) members.set(member.id, member);
    if (command?.type !== "member-add" && command?.type !== "member-update") continue;
    const { id, peerUrls } = command;
    members.set(id, { id, name: members.get(id)?.name ?? "", peerUrls });
  }
  return {
    members: [...members.values()],
    voters: [...new Set([...membership.voters, ...membership.votersOutgoing])].map(memberIdOf),
    lastTerm: entries.at(-1)?.term ?? snapshot?.lastIncludedTerm ?? 0,
    lastIndex: lastRecoveredIndex(log.recovered),
    commitIndex: initial.hardState?.commitIndex ?? 0,
  };
}

/** The membership at the end of the log. */
export function latestMembership({ recovered, firstMembers }: RecoveredLog): Membership {
  const changed = recovered.entries.findLast((entry) => entry.type === "membership");
  return changed?.membership ?? recovered.snapshot?.membership ?? firstMembership(firstMembers);
}
