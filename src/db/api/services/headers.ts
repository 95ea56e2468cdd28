// The header of every response.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { MessageWriter } from "../../../base/index.ts";
import type { ResponseHeaderSchema } from "../../../protocol/etcd/proto/index.ts";
import type { Member } from "../member.ts";

/** The fields of a response header. The IDs are unsigned. */
export interface HeaderNumbers {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Both ids as protobuf fields: see encodeIds. */
  readonly idFields: Uint8Array;
  readonly revision: number;
  readonly raftTerm: number;
}

export type HeaderInit = MessageInitShape<typeof ResponseHeaderSchema>;

/** Returns a response header for `revision`, which defaults to the store's current revision. */
export function headerOf(member: Member, revision: number = member.watchable.store.revision): HeaderInit {
  const { clusterId, memberId, raftTerm } = member;
  return headerMessage({ clusterId, memberId, revision, raftTerm });
}

export function headerMessage({
  clusterId,
  memberId,
  revision,
  raftTerm,
}: Omit<HeaderNumbers, "idFields">): HeaderInit {
  return { clusterId, memberId, revision: BigInt(revision), raftTerm: BigInt(raftTerm) };
}

/** Returns the header at a revision, with the member's current term. */
export type HeaderAt = (revision: number) => HeaderNumbers;

/** Creates a header factory for responses that are encoded without the protobuf library. */
export function createHeaderAt(member: Member): HeaderAt {
  const { clusterId, memberId } = member;
  const idFields = encodeIds(member);
  return (revision) => ({ clusterId, memberId, idFields, revision, raftTerm: member.raftTerm });
}

/** The first two fields of a header. They are encoded once per member, because bigints are slow to encode. */
export function encodeIds({ clusterId, memberId }: Pick<Member, "clusterId" | "memberId">): Uint8Array {
  const { int64Length } = MessageWriter;
  const writer = new MessageWriter(new Uint8Array(int64Length(clusterId) + int64Length(memberId)));
  writer.int64(1, clusterId);
  writer.int64(2, memberId);
  return writer.finish();
}
