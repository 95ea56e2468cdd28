// etcdserverpb.Cluster: listing and changing the members.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ClusterMember } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { Cluster, type MemberSchema } from "../../../protocol/etcd/proto/index.ts";
import { requireAuth } from "../access/authorization.ts";
import type { Member } from "../member.ts";
import { type BoundMethod, bind } from "../service.ts";
import { headerOf } from "./headers.ts";

export function clusterService(member: Member): readonly BoundMethod[] {
  // As in etcd, these responses have no revision.
  const memberListResponse = () => ({
    header: headerOf(member, 0),
    members: member.cluster.members().map(memberMessage),
  });
  return bind(Cluster, {
    async memberAdd({ peerURLs, isLearner }, { principal }) {
      checkUrls(peerURLs);
      const added = await member.cluster.add({ peerUrls: peerURLs, isLearner }, principal);
      return { ...memberListResponse(), member: memberMessage(added) };
    },
    async memberRemove({ ID }, { principal }) {
      await member.cluster.remove(ID, principal);
      return memberListResponse();
    },
    async memberUpdate({ ID, peerURLs }, { principal }) {
      checkUrls(peerURLs);
      await member.cluster.update(ID, peerURLs, principal);
      return memberListResponse();
    },
    async memberList({ linearizable }, call) {
      if (linearizable) await member.linearize();
      requireAuth(member, call, "user or certificate");
      return memberListResponse();
    },
    async memberPromote({ ID }, { principal }) {
      await member.cluster.promote(ID, principal);
      return memberListResponse();
    },
  });
}

function memberMessage({
  id,
  name,
  peerUrls,
  clientUrls,
  isLearner,
}: ClusterMember): MessageInitShape<typeof MemberSchema> {
  return { ID: id, name, peerURLs: [...peerUrls], clientURLs: [...clientUrls], isLearner };
}

/** etcd's rules for a member's addresses: at least one, each a scheme, a host and a port, and no path. */
function checkUrls(urls: readonly string[]): void {
  if (urls.length > 0 && urls.every(isMemberUrl)) return;
  throw new RpcError("invalid-argument", "etcdserver: given member URLs are invalid");
}

function isMemberUrl(text: string): boolean {
  const [, scheme] = /^\s*(https?|unixs?):\/\/[^/?#\s]+:\d+\/?\s*$/.exec(text) ?? [];
  // The number in a socket's name is not a port, and may be larger than `URL` allows.
  return scheme !== undefined && (scheme.startsWith("unix") || URL.canParse(text.trim()));
}
