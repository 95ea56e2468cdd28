// The state that results from applying the log: the store, and the cluster state and users inside it. A snapshot
// replaces all of them together.

import type { MemberAttributes, Steps } from "../../base/index.ts";
import { type Membership, members as nodesOf, type RaftNode } from "../../raft/index.ts";
import { AuthState } from "../auth/index.ts";
import { type Engine, type Store, WatchableStore } from "../mvcc/index.ts";
import { ClusterState } from "./cluster/cluster-state.ts";
import type { Self } from "./context.ts";
import type { Engines } from "./engines.ts";
import type { ReplicaLimits, ReplicaStorage } from "./options.ts";
import { openingStore } from "./recovery/open-store.ts";
import type { RecoveredStore } from "./recovery/recover-store.ts";
import { StateHashes } from "./state-hashes.ts";

interface Parts extends Pick<ReplicaStorage, "engines" | "firstMembers" | "capacityBytes"> {
  readonly self: Self;
  readonly node: RaftNode;
  readonly limits: Pick<ReplicaLimits, "watchStreamBytesMax" | "announcedEventsMax">;
}

export class AppliedState {
  readonly watchable: WatchableStore;
  readonly hashes = new StateHashes();
  private readonly self: Self;
  private readonly node: RaftNode;
  private readonly engines: Engines;
  private readonly firstMembers: readonly MemberAttributes[];
  private readonly capacityBytes: number | undefined;
  private _engine: string;
  private _cluster: ClusterState;
  private _auth: AuthState;
  /** Whether this node has been a member since it started. A node that has yet to join does not count as removed. */
  private wasMember: boolean;
  private _isRemoved = false;

  constructor({ engine, store }: RecoveredStore, { self, node, firstMembers, ...parts }: Parts) {
    const { watchStreamBytesMax: streamBytesMax, announcedEventsMax } = parts.limits;
    this.watchable = new WatchableStore(store, { streamBytesMax, announcedEventsMax });
    this.self = self;
    this.node = node;
    this.engines = parts.engines;
    this.firstMembers = firstMembers;
    this.capacityBytes = parts.capacityBytes;
    this._engine = engine;
    this._cluster = new ClusterState(store, node.membershipAt(node.lastApplied), firstMembers);
    this._auth = new AuthState(store);
    this.wasMember = nodesOf(node.membership).includes(self.node);
  }

  /** The name of the storage engine that holds the current store. */
  get engine(): string {
    return this._engine;
  }

  get cluster(): ClusterState {
    return this._cluster;
  }

  get auth(): AuthState {
    return this._auth;
  }

  /** Whether this member has been removed from the cluster. */
  get isRemoved(): boolean {
    return this._isRemoved;
  }

  /** Updates `isRemoved` after a membership entry or a snapshot has been applied. */
  membershipApplied(membership: Membership): void {
    const isMember = nodesOf(membership).includes(this.self.node);
    // After a restart, entries from before this member joined may be applied again. So also check `node.membership`,
    // which is the newest membership in the log.
    const isInNewestMembership = nodesOf(this.node.membership).includes(this.self.node);
    this._isRemoved = !isMember && !isInNewestMembership && this.wasMember;
    this.wasMember ||= isMember;
  }

  /**
   * Opens a snapshot's store that does not fit in memory together with the current store, by freeing the current key
   * index first. Call `replace` next. Throws StoreTooLargeError if the new store still does not fit.
   */
  openingInstead(engine: Engine): Steps<Store> {
    const { store } = this.watchable;
    store.replaced();
    return openingStore(engine, this.capacityBytes, store.thresholds);
  }

  /** Switches to a snapshot's store, and deletes the previous store. */
  replace(store: Store, { engine, membership }: { readonly engine: string; readonly membership: Membership }): void {
    this.watchable.replaceStore(store);
    this.engines.remove(this._engine);
    this._engine = engine;
    this._cluster = new ClusterState(store, membership, this.firstMembers);
    this._auth = new AuthState(store);
    this.hashes.clear();
    this.membershipApplied(this._cluster.membership);
  }
}
