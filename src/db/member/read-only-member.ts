// A member that only serves reads from its local data, for use when the disk is full. It runs no replica loop and has
// no peer connections, so it doesn't participate in Raft.

import { type MemberId, Prng } from "../../base/index.ts";
import {
  type ClockState,
  isOnlyVoter,
  nodeIdOf,
  Replica,
  type ReplicaStorage,
  withAllCommitted,
} from "../replica/index.ts";
import { fixedAvailability } from "./availability.ts";
import { type MemberConfig, replicaOptions } from "./config.ts";
import { notedClock } from "./duties/clock-note.ts";
import { ExpiredKeys } from "./expired-keys.ts";
import type { MemberStorage, PeerLinks } from "./ports.ts";
import { ReplicatedMember } from "./replicated-member.ts";
import type { MemberHost, RunningMember } from "./start-member.ts";

interface ReadOnlyHost extends Pick<MemberHost, "clock" | "api"> {
  readonly storage: ReplicaStorage &
    Pick<MemberStorage, "clusterId" | "backupCluster" | "memberId" | "engines" | "needsCatchUp"> & {
      readonly notes: Pick<MemberStorage["notes"], "read">;
    };
}

const NO_PEERS: PeerLinks = {
  activeForMs: () => undefined,
  askToTransfer: () => Promise.resolve("not-leader"),
  conflict: () => Promise.resolve(undefined),
};

/**
 * Replays the log, and starts serving reads. Linearizable reads are available only if this member is the only voter,
 * because only then is its log certain to contain every acknowledged write. They fail if they depend on a key
 * that has expired, because this member cannot delete it.
 */
export function startReadOnlyMember(config: MemberConfig, { clock, storage, api }: ReadOnlyHost): RunningMember {
  const { clusterId, backupCluster, memberId, engines } = storage;
  const isAlone = isOnlyVoter(nodeIdOf(memberId), storage);
  // A sole voter is its own quorum, so its whole log counts as committed.
  const recovered = isAlone ? withAllCommitted(storage.recovered) : storage.recovered;
  const now = clock.now();
  const replica = offlineReplica(config, { ...storage, recovered }, { clock: notedClock(storage.notes, clock), now });
  replayLog(replica, now);
  // A member that still needs its initial catch-up cannot complete it without peers, so calls should not wait for it.
  const firstCatchUp = storage.needsCatchUp ? { isDone: isAlone, awaited: Promise.resolve() } : undefined;
  // This stub acts like a ReplicaLoop that has ended, so every request that would change the replica is rejected.
  const loop = { handle: () => undefined, isEnded: true };
  // Report an outage so that clients fail over, unless there is no other voter to fail over to.
  const fixed = fixedAvailability(isAlone ? undefined : "disk-full");
  // Without a leader, a history that has not begun never will.
  const availability = replica.awaitsHistory
    ? { ...fixedAvailability("disk-full"), awaits: "history" as const }
    : fixed;
  const timing = { clock, offsetMs: replica.clockState.offsetMs, graceMs: config.electionTimeoutMs };
  const expiredKeys = availability.outage === undefined ? new ExpiredKeys(replica.watchable.store, timing) : undefined;
  const parts = { clusterId, backupCluster, memberId, replica, loop, clock, peers: NO_PEERS, engines };
  const member = new ReplicatedMember(
    { ...parts, firstCatchUp, availability, expiredKeys },
    { ...config, readOnly: { isAlone } },
  );
  api.serve(member);
  // Without a replica loop, nothing makes this member exit or fail on its own.
  const never = new Promise<never>(() => undefined);
  return {
    member,
    exited: never,
    failed: never,
    async stop() {
      await api.close();
      member.stop();
    },
  };
}

/**
 * Creates a replica for reading only. Call `replayLog` to bring its store up to date, and never pass it any events.
 * Time doesn't pass for it: `now` only relates the cluster time to the caller's monotonic clock.
 */
export function offlineReplica(
  config: MemberConfig,
  storage: ReplicaStorage & { readonly memberId: MemberId },
  { clock, now = 0 }: { readonly clock?: ClockState | undefined; readonly now?: number } = {},
): Replica {
  // The replica starts no election and sends no messages, so the random seed doesn't matter.
  return new Replica({ ...replicaOptions(config, storage, new Prng(0)), clock }, storage, now);
}

/** Applies all committed entries. Throws if an entry can't be applied, which may leave that entry partly applied. */
export function replayLog(replica: Replica, now = 0): void {
  while (replica.appliedIndex < replica.commitIndex) {
    replica.takeEffects(now);
    replica.flush(now); // finishes a command that is applied in chunks
  }
}
