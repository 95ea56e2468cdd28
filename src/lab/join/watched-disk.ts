// Observes the log and Raft node of one member ID across restarts, and reports them to the Raft invariant checks.
import type { LogDisk, LogDiskEvents, MemberHost, MemberStorage } from "../../db/member/index.ts";
import { nodeIdOf, type PeerMessage } from "../../db/replica/index.ts";
import { type Membership, membershipOf, type RaftNode } from "../../raft/index.ts";
import type { MemberIdentity } from "../../server/start/index.ts";
import {
  isRaftMessage,
  nothingSynced,
  type ObservedNode,
  observeNode,
  type RaftInvariants,
  recordCompaction,
  recordRecovery,
  type SyncedState,
  WatchedNode,
  type WatchedReplica,
} from "../simulator/index.ts";

/** The instrumented storage for one process. Call `started` once the replica has been created. */
interface OpenedDisk extends Required<Pick<MemberHost, "storage" | "createNode">> {
  started(): void;
}

export class WatchedDisk implements WatchedReplica {
  readonly id: string;
  readonly number: number;
  readonly durable: SyncedState;
  running: ObservedNode | undefined;
  previous: ObservedNode | undefined;
  readonly #invariants: RaftInvariants;
  readonly #membership: Membership;

  constructor({ memberId, firstMembers }: MemberIdentity, invariants: RaftInvariants) {
    this.id = nodeIdOf(memberId);
    this.number = invariants.numberOf(this.id);
    this.#invariants = invariants;
    this.#membership = membershipOf(firstMembers.map(({ id }) => nodeIdOf(id)));
    this.durable = nothingSynced(this.#membership);
    invariants.replicas = [...invariants.replicas, this];
  }

  /** `appended` receives each command that the process appends as the leader. */
  watch(storage: MemberStorage, appended: (command: Uint8Array) => void): OpenedDisk {
    const invariants = this.#invariants;
    recordRecovery(invariants, this, { ...storage.recovered, membership: this.#membership });
    const listener: ConstructorParameters<typeof WatchedNode>[0] = {
      onInput: (input) => this.running && invariants.handled(this, this.running, input),
      onReady: (ready) => this.running && invariants.checkReady(this, this.running, ready),
      compacted: (index, { forgotTo }) => recordCompaction(invariants, this, { index, forgotTo }),
      proposed: (command, index) => index !== undefined && appended(command),
    };
    let node: RaftNode;
    return {
      storage: { ...storage, openDisk: (events) => this.#watchAppends(storage, events) },
      createNode: (...args) => {
        node = new WatchedNode(listener, ...args);
        return node;
      },
      started: () => {
        this.running = observeNode(node, this.durable, node.lastApplied);
        invariants.started(this, this.running, storage.recovered);
      },
    };
  }

  sent(message: PeerMessage): void {
    if (isRaftMessage(message)) this.#invariants.sent(this, message);
  }

  /** Called when the process dies. */
  onProcessExit(): void {
    this.previous = this.running;
    this.running = undefined;
  }

  #watchAppends(storage: MemberStorage, events: LogDiskEvents): LogDisk {
    const { durable } = this;
    const disk = storage.openDisk({
      ...events,
      appended: (ms) => {
        this.#invariants.recordPersisted(this, durable.writing);
        events.appended(ms);
      },
    });
    return {
      perform(work) {
        if (work.append !== undefined) durable.writing = work.append.batches ?? [];
        disk.perform(work);
      },
      appendNow: (work) => {
        const ms = disk.appendNow(work);
        if (ms !== undefined) this.#invariants.recordPersisted(this, work.batches ?? []);
        return ms;
      },
      get isWorking() {
        return disk.isWorking;
      },
      idle: () => disk.idle(),
    };
  }
}
