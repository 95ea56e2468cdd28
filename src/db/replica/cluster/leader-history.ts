// The leader's "begin-history" command, which stores the record of the history (history.ts), and raises the cluster
// version to 8.
//
//   cluster                   the command is appended                       it contains
//   new, restored or forced   first, without waiting for absent members     a new ID
//   upgraded                  once all members respond, and support it      the cluster's ID and facts
//
// At most one command is committed for each history, because a leader has applied all entries of earlier terms, and
// appends only one in its own.
import { members, type NodeId, type Term } from "../../../raft/index.ts";
import type { BeginHistoryCommand } from "../commands/member-command.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";
import { OLDEST_WRITTEN_VERSION, VERSION_WITH } from "./cluster-version.ts";
import { firstRevision } from "./first-revision.ts";
import type { HistorySettings } from "./history.ts";

export class LeaderHistory {
  private readonly context: ReplicaContext;
  private readonly proposals: Proposals;
  private readonly settings: HistorySettings;
  /** The terms in which this leader has appended each command. */
  private readonly appendedIn = { "cluster-version": 0 as Term, "begin-history": 0 as Term };

  constructor(context: ReplicaContext, proposals: Proposals, settings: HistorySettings = {}) {
    this.context = context;
    this.proposals = proposals;
    this.settings = settings;
  }

  /** Whether the history has begun, or will with an entry that this leader has appended. */
  get isUnderway(): boolean {
    const { cluster, node } = this.context;
    return !cluster().awaitsHistory || this.appendedIn["begin-history"] === node.term;
  }

  /** Appends the command that is due, if any. Call it only on a leader that has applied all entries of earlier terms. */
  append(now: number): void {
    const { node } = this.context;
    if (this.appendedIn["begin-history"] === node.term) return;
    const command = this.dueCommand(now);
    if (command === undefined || this.appendedIn[command.type] === node.term) return;
    if (this.proposals.appendOwn(command, now)) this.appendedIn[command.type] = node.term;
  }

  /** Returns the members that this leader does not know to be running a release that supports the record. */
  awaitedMembers(): readonly NodeId[] {
    const { self, node, peerVersions } = this.context;
    // A member that has stopped may be about to return with the previous release.
    const isReady = (id: NodeId): boolean =>
      (peerVersions.get(id) ?? 0) >= VERSION_WITH.historyRecord && node.hasJustHeardFrom(id);
    return members(node.membership).filter((id) => id !== self.node && !isReady(id));
  }

  private dueCommand(now: number): BeginHistoryCommand | { type: "cluster-version"; version: number } | undefined {
    const cluster = this.context.cluster();
    if (cluster.history !== undefined) return undefined;
    if (cluster.awaitsHistory) return this.newHistory(now);
    if (cluster.version < OLDEST_WRITTEN_VERSION) return { type: "cluster-version", version: OLDEST_WRITTEN_VERSION };
    if (this.awaitedMembers().length > 0) return undefined;
    const { legacy = { compactsByDefault: false } } = this.settings;
    const id = cluster.historyId ?? this.randomId;
    return { type: "begin-history", history: { ...legacy, id, beganAtMs: this.context.clocks.wallMsAt(now) } };
  }

  private newHistory(now: number): BeginHistoryCommand {
    const { cluster, auth, clocks, watchable } = this.context;
    const { recovery } = cluster();
    const { revision, compactRevision } = watchable.store;
    const beganAtMs = clocks.wallMsAt(now);
    // An earlier release left no `Recovery` in the directories that it restored.
    const { parent, root, source } = recovery ?? this.settings.legacy ?? {};
    const keepsOldRevisions = recovery === undefined ? revision > Math.max(1, compactRevision) : recovery.bump === 0;
    const compactsByDefault =
      recovery?.kept?.compactsByDefault ?? (this.settings.compactsIfNew === true && !keepsOldRevisions);
    return {
      type: "begin-history",
      history: { id: this.randomId, beganAtMs, parent, root, source, compactsByDefault },
      revision: recovery && firstRevision(recovery, { revision, wallMs: beganAtMs }),
      rootPasswordHash: cluster().mayAddRoot(auth()) ? this.settings.rootPasswordHash : undefined,
    };
  }

  private get randomId(): bigint {
    return BigInt(this.context.self.incarnation);
  }
}
