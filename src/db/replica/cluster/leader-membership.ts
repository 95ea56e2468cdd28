// What the leader does for its cluster unasked: it writes the first members into a new cluster's log, raises the cluster version once every
// member supports a newer one, and gives new voters their vote once they have caught up.
//
// A new voter without data would endanger writes: if a cluster of one member grows, both are needed from then on. So `member add` first makes
// it a learner, marked in ClusterState.joining. With members 1 (leader) and 2 (added as a voter):
//
//   add 2:            voters 1, learners 2, joining 2     member 1 continues alone, whether 2 ever starts or not
//   2 has caught up:  voters 1 2                          one entry of Raft, which needs both to commit
import { type LogIndex, members, type NodeId, type RaftNode, type Term } from "../../../raft/index.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";
import type { ClusterState } from "./cluster-state.ts";
import { PeerVersions } from "./cluster-version.ts";

export class LeaderMembership {
  readonly versions: PeerVersions;
  private readonly node: RaftNode;
  private readonly proposals: Proposals;
  private readonly clusterOf: () => ClusterState;
  /** The term in which this leader has applied every entry of earlier terms. */
  private tookOverIn: Term = 0;
  /** Where the last change of the version is in the log. */
  private raise: { readonly term: Term; readonly index: LogIndex } = { term: 0, index: 0 };
  /** Where the first members are. */
  private bootstrap: { readonly term: Term; readonly index: LogIndex } = { term: 0, index: 0 };
  /** The commit index at the last tick, if this replica led then. */
  private committedBefore: LogIndex = Number.POSITIVE_INFINITY;

  constructor({ self, node, cluster }: ReplicaContext, proposals: Proposals) {
    this.node = node;
    this.proposals = proposals;
    this.clusterOf = cluster;
    this.versions = new PeerVersions(self.node);
  }

  /** This leader has applied every entry of earlier terms. */
  tookOver(now: number): void {
    this.tookOverIn = this.node.term;
    this.writeFirstMembers(now);
    this.raiseVersion(now); // before anyone asks for what came with it
  }

  /** Called at each tick. */
  tick(now: number): void {
    const leads = this.node.role === "leader";
    if (leads) {
      this.writeFirstMembers(now);
      this.raiseVersion(now);
      this.promoteOne(now);
    }
    this.committedBefore = leads ? this.node.commitIndex : Number.POSITIVE_INFINITY;
  }

  /** Members count as soon as their addition is in the log, whether they have started or not. */
  raiseVersion(now: number): void {
    const { membership, term, commitIndex } = this.node;
    const isInFlight = this.raise.term === term && this.raise.index > commitIndex;
    const version = this.versions.common(members(membership));
    if (isInFlight || version <= this.clusterOf().version) return;
    if (!this.proposals.appendOwn({ type: "cluster-version", version }, now, { version })) return;
    this.raise = { term, index: this.node.lastIndex };
  }

  /** Tried again at the next tick if the log has no room. Until it succeeds the cluster refuses every change of its members. */
  private writeFirstMembers(now: number): void {
    const { term, lastApplied } = this.node;
    const isInFlight = this.bootstrap.term === term && this.bootstrap.index > lastApplied;
    const members = this.clusterOf().unwrittenMembers;
    if (isInFlight || members.length === 0 || this.tookOverIn !== term) return;
    if (!this.proposals.appendOwn({ type: "bootstrap", members }, now)) return;
    this.bootstrap = { term, index: this.node.lastIndex };
  }

  /** One member at a time (dissertation §4.1). Raft refuses while another change is in flight, and the next tick tries again. */
  private promoteOne(now: number): void {
    const id = this.clusterOf()
      .joining()
      .find((node) => this.hasCaughtUp(node));
    if (id !== undefined) this.node.proposeMembership([{ type: "add-voter", id }], now);
  }

  /** It responds, and holds what was committed at the last tick. A share of the log would be no measure: that may be gigabytes. */
  private hasCaughtUp(node: NodeId): boolean {
    const match = this.node.matchIndexOf(node) ?? 0;
    return match >= this.committedBefore && this.node.hasJustHeardFrom(node);
  }
}
