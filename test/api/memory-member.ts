// A cluster of one member in memory, for the tests of the API: what is proposed is applied at once.

import type { Alarm, ClusterMember } from "../../src/base/index.ts";
import { systemClock } from "../../src/db/adapters/index.ts";
import {
  type ApiOptions,
  ApiServer,
  type ApiServerOptions,
  authError,
  createApiHost,
  type Member,
  type MemberStatus,
} from "../../src/db/api/index.ts";
import { type Attributed, type AuthCommand, AuthState, type Principal } from "../../src/db/auth/index.ts";
import {
  type Command,
  type CommandResult,
  type LeaseId,
  type LeaseTtl,
  MemoryEngine,
  type Refused,
  Store,
  WatchableStore,
} from "../../src/db/mvcc/index.ts";
import { NEWEST_VERSION } from "../../src/db/replica/index.ts";
import { RpcError } from "../../src/protocol/etcd/index.ts";

const CLUSTER_ID = 0xcdf818194e3a8c32n;
const MEMBER_ID = 0x8e9e05c52164694dn;

export class MemoryMember implements Member {
  readonly clusterId = CLUSTER_ID;
  readonly memberId = MEMBER_ID;
  readonly watchable: WatchableStore;
  readonly auth: AuthState;
  leader = MEMBER_ID;
  raftTerm = 2;
  isLearner = false;
  isCatchingUp = false;
  clusterVersion = NEWEST_VERSION;
  #raftIndex = 0;
  #members: ClusterMember[] = [
    {
      id: MEMBER_ID,
      name: "default",
      peerUrls: ["http://localhost:2380"],
      clientUrls: ["http://localhost:2379"],
      isLearner: false,
    },
  ];
  #alarms: Alarm[] = [];
  readonly #leaderListeners = new Set<(leader: bigint) => void>();
  readonly #usersListeners = new Set<() => void>();
  readonly #renewed: LeaseId[] = [];

  constructor({ streamBytesMax }: { readonly streamBytesMax?: number } = {}) {
    const store = new Store(new MemoryEngine());
    this.auth = new AuthState(store);
    this.watchable = new WatchableStore(store, streamBytesMax === undefined ? {} : { streamBytesMax });
    const sync = (): void => {
      if (!this.watchable.syncWatchers(100)) setImmediate(sync);
    };
    this.watchable.onBehind(() => setImmediate(sync));
  }

  get renewed(): readonly LeaseId[] {
    return this.#renewed;
  }

  status(): MemberStatus {
    const raftIndex = this.#raftIndex;
    return {
      raftIndex,
      raftAppliedIndex: raftIndex,
      dbSize: 20_480,
      dbSizeInUse: 16_384,
      quotaBytes: 2_147_483_648,
    };
  }

  /** The leader changes. */
  setLeader(leader: bigint): void {
    this.leader = leader;
    for (const listener of this.#leaderListeners) listener(leader);
  }

  onLeaderChange(listener: (leader: bigint) => void): () => void {
    this.#leaderListeners.add(listener);
    return () => this.#leaderListeners.delete(listener);
  }

  async execute(command: Command & Attributed): Promise<CommandResult | Refused> {
    await Promise.resolve();
    this.#raftIndex++;
    const refusal = this.auth.refusalOfCommand(command);
    if (refusal !== undefined) throw authError(refusal);
    return this.watchable.apply(command).result;
  }

  async changeUsers(command: AuthCommand & Attributed): Promise<void> {
    await Promise.resolve();
    const result = this.auth.apply(command);
    if ("refused" in result) throw authError(result.refused);
    for (const listener of this.#usersListeners) listener();
  }

  onUsersChange(listener: () => void): () => void {
    this.#usersListeners.add(listener);
    return () => this.#usersListeners.delete(listener);
  }

  async linearize(): Promise<void> {
    if (this.leader === 0n) throw new RpcError("unavailable", "etcdserver: request timed out");
    await Promise.resolve();
  }

  async awaitCatchUp(): Promise<void> {}

  async compacted(): Promise<void> {
    this.watchable.store.continueCompaction(Number.POSITIVE_INFINITY);
  }

  readonly leases = {
    keepAlive: async (id: LeaseId): Promise<number> => {
      this.#renewed.push(id);
      return this.watchable.store.lease(id)?.ttlSeconds ?? 0;
    },
    timeToLive: async (id: LeaseId): Promise<LeaseTtl | undefined> => {
      const lease = this.watchable.store.lease(id);
      return lease && { id, remainingSeconds: lease.ttlSeconds, grantedSeconds: lease.ttlSeconds };
    },
  };

  readonly cluster = {
    members: (): readonly ClusterMember[] => this.#members,
    add: async (
      { peerUrls, isLearner }: Pick<ClusterMember, "peerUrls" | "isLearner">,
      by: Principal | undefined,
    ): Promise<ClusterMember> => {
      this.#requireRoot(by);
      if (this.#members.some((other) => other.peerUrls.some((url) => peerUrls.includes(url)))) {
        throw new RpcError("failed-precondition", "etcdserver: Peer URLs already exists");
      }
      const added = { id: BigInt(this.#members.length), name: "", peerUrls, clientUrls: [], isLearner };
      this.#members = [...this.#members, added].sort((a, b) => (a.id < b.id ? -1 : 1));
      return added;
    },
    remove: async (id: bigint, by: Principal | undefined): Promise<void> => {
      this.#requireRoot(by);
      this.#find(id);
      this.#members = this.#members.filter((member) => member.id !== id);
    },
    update: async (id: bigint, peerUrls: readonly string[], by: Principal | undefined): Promise<void> => {
      this.#requireRoot(by);
      this.#replace({ ...this.#find(id), peerUrls });
    },
    promote: async (id: bigint, by: Principal | undefined): Promise<void> => {
      this.#requireRoot(by);
      const member = this.#find(id);
      if (!member.isLearner) {
        throw new RpcError("failed-precondition", "etcdserver: can only promote a learner member");
      }
      this.#replace({ ...member, isLearner: false });
    },
    moveLeader: async (target: bigint): Promise<void> => {
      if (!this.#members.some(({ id }) => id === target)) {
        throw new RpcError("failed-precondition", "etcdserver: bad leader transferee");
      }
    },
  };

  readonly alarms = {
    list: (): readonly Alarm[] => this.#alarms,
    activate: async (alarm: Alarm, by: Principal | undefined): Promise<void> => {
      this.#requireRoot(by);
      this.#alarms = [...this.#alarms, alarm];
    },
    deactivate: async ({ memberId, type }: Alarm, by: Principal | undefined): Promise<void> => {
      this.#requireRoot(by);
      this.#alarms = this.#alarms.filter((alarm) => alarm.memberId !== memberId || alarm.type !== type);
    },
  };

  readonly maintenance = {
    defragment: async (): Promise<void> => undefined,
    snapshot: () => {
      this.watchable.store.commit(this.#raftIndex);
      return this.watchable.store.backup();
    },
  };

  #requireRoot(by: Principal | undefined): void {
    const refusal = this.auth.refusalUnlessRoot(by);
    if (refusal !== undefined) throw authError(refusal);
  }

  #find(id: bigint): ClusterMember {
    const member = this.#members.find((one) => one.id === id);
    if (member === undefined) throw new RpcError("not-found", "etcdserver: member not found");
    return member;
  }

  #replace(member: ClusterMember): void {
    this.#members = this.#members.map((one) => (one.id === member.id ? member : one));
  }
}

export interface ServedMember<M = MemoryMember> extends AsyncDisposable {
  readonly member: M;
  /** "127.0.0.1:port". */
  readonly address: string;
}

/** Serves a member on a port that is free. */
export async function serveMember<M extends Member = MemoryMember>({
  member = new MemoryMember() as Member as M,
  limits,
  ...options
}: { readonly member?: M; readonly limits?: Partial<ApiOptions> } & Partial<
  Omit<ApiServerOptions, "member">
> = {}): Promise<ServedMember<M>> {
  const server = new ApiServer({
    host: createApiHost(systemClock),
    member,
    ...options,
    ...(limits !== undefined && { limits }),
  });
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  return {
    member,
    address: `127.0.0.1:${port}`,
    [Symbol.asyncDispose]: () => server.close({ graceMs: 100 }),
  };
}
