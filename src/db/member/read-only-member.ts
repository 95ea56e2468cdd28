// A member that serves its data without changing it. It has no loop and no peers, so it takes no part in its cluster.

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
import type { MemberStorage, PeerLinks } from "./ports.ts";
import { ReplicatedMember } from "./replicated-member.ts";
import type { MemberHost, RunningMember } from "./start-member.ts";

interface ReadOnlyHost extends Pick<MemberHost, "clock" | "api"> {
  readonly storage: ReplicaStorage &
    Pick<MemberStorage, "clusterId" | "memberId" | "engines" | "needsCatchUp"> & {
      readonly notes: Pick<MemberStorage["notes"], "read">;
    };
}

const NO_PEERS: PeerLinks = { activeForMs: () => undefined, askToTransfer: () => Promise.resolve("not-leader") };

/**
 * Linearizable reads are possible only if no other member has a vote: then this member's log has every acknowledged
 * write.
 */
export function startReadOnlyMember(config: MemberConfig, { clock, storage, api }: ReadOnlyHost): RunningMember {
  const { clusterId, memberId, engines } = storage;
  const isAlone = isOnlyVoter(nodeIdOf(memberId), storage);
  const recovered = isAlone ? withAllCommitted(storage.recovered) : storage.recovered;
  const replica = offlineReplica(config, { ...storage, recovered }, notedClock(storage.notes, clock));
  replayLog(replica);
  // Without its peers it can never catch up.
  const firstCatchUp = storage.needsCatchUp ? { isDone: isAlone, awaited: Promise.resolve() } : undefined;
  const loop = { handle: () => undefined, isEnded: true };
  // The clients of the only voter have no member to fail over to.
  const availability = fixedAvailability(isAlone ? undefined : "disk-full");
  const member = new ReplicatedMember(
    { clusterId, memberId, replica, loop, clock, peers: NO_PEERS, engines, firstCatchUp, availability },
    { ...config, readOnly: { isAlone } },
  );
  api.serve(member);
  const never = new Promise<never>(() => undefined);
  return {
    member,
    exited: never,
    failed: never,
    async stop() {
      await api.close({ graceMs: 0 });
      member.stop();
    },
  };
}

/** A replica that has applied nothing beyond its store yet. Pass it to `replayLog`; it must receive no events. */
export function offlineReplica(
  config: MemberConfig,
  storage: ReplicaStorage & { readonly memberId: MemberId },
  clock?: ClockState,
): Replica {
  // It starts no election and sends nothing, so any seed will do.
  return new Replica({ ...replicaOptions(config, storage, new Prng(0)), clock }, storage, 0);
}

/** Applies the committed entries. Throws if one can't be applied; the store may then hold a part of it. */
export function replayLog(replica: Replica): void {
  while (replica.appliedIndex < replica.commitIndex) {
    replica.takeEffects(0);
    replica.flush(0); // finishes a command that is applied in chunks
  }
}
