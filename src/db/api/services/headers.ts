// The header of every response.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ResponseHeaderSchema } from "../../../protocol/etcd/proto/index.ts";
import type { Member } from "../member.ts";

/** The numbers of a response header; ids unsigned. */
export interface HeaderNumbers {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: number;
  readonly raftTerm: number;
}

export type Header = MessageInitShape<typeof ResponseHeaderSchema>;

/** The member, its term and a revision; by default the store's. */
export function headerOf(member: Member, revision: number = member.watchable.store.revision): Header {
  return headerMessage(headerNumbers(member, revision));
}

export function headerMessage({ clusterId, memberId, revision, raftTerm }: HeaderNumbers): Header {
  return { clusterId, memberId, revision: BigInt(revision), raftTerm: BigInt(raftTerm) };
}

export function headerNumbers(member: Member, revision: number): HeaderNumbers {
  const { clusterId, memberId } = member;
  return { clusterId, memberId, revision, raftTerm: member.raftTerm };
}
