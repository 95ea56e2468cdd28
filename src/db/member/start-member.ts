// The assembly of a member: its replica, the loop that drives it, the member that the API serves, and its duties in the
// background.
//
//   clients ── api ──> ReplicatedMember ──> ReplicaLoop ──> Replica
//                            ^                │   │   ^
//                            └─── outcomes ───┘   v   │
//                                             storage, peers
//
// Time, randomness, storage and peers come from the host: src/server gives it real ones, src/lab/engine simulated ones.

import { type Clock, messageOf, type Prng } from "../../base/index.ts";
import { type Effects, memberIdOf, Replica, type ReplicaOptions } from "../replica/index.ts";
import { admitNewcomer } from "./admit-newcomer.ts";
import { Availability } from "./availability.ts";
import { configFor, electionTicksOf, type MemberConfig, replicaOptions } from "./config.ts";
import { DeadMembers } from "./dead-members.ts";
import { alarmLog } from "./duties/alarm-log.ts";
import { CLOCK_NOTE, ClockNote } from "./duties/clock-note.ts";
import { DiskWatch } from "./duties/disk-watch.ts";
import { startDuties } from "./duties/duties.ts";
import { FirstCatchUp } from "./duties/first-catch-up.ts";
import { hastenFirstElection } from "./duties/first-election.ts";
import { handOver } from "./duties/hand-over.ts";
import { LeaseNote } from "./duties/lease-note.ts";
import { IncrementHolds } from "./increment-holds.ts";
import { Note } from "./note.ts";
import type { EventLog, MemberObserver, MemberPeers, MemberStorage, PeerListener } from "./ports.ts";
import { raftLogger } from "./raft-logger.ts";
import { type LoopPorts, ReplicaLoop } from "./replica-loop.ts";
import { ReplicatedMember } from "./replicated-member.ts";
import { withSnapshotLog } from "./snapshot-log.ts";
import { SpaceKeeper } from "./space/space-keeper.ts";
import { type ExitReason, MemberTermination } from "./termination.ts";

export interface MemberHost {
  readonly clock: Clock;
  readonly random: Pick<Prng, "uint32">;
  readonly storage: MemberStorage;
  readonly peers: MemberPeers;
  /** The server of the API. It exists before its member, so that it can answer probes during a long start. */
  readonly api: {
    /** Binds the services to the member. Called before the member has handled an event or logged a line. */
    serve(member: ReplicatedMember): void;
    close(options: { readonly graceMs: number }): Promise<void>;
  };
  readonly log: EventLog;
  readonly observer?: MemberObserver;
  /** The text of a fatal error, to which a host may add advice. Default: its message. */
  readonly explain?: (error: unknown) => string;
  /** See ReplicaOptions.createNode. */
  readonly createNode?: NonNullable<ReplicaOptions["createNode"]>;
}

export interface RunningMember {
  readonly member: ReplicatedMember;
  /**
   * Resolves when the member can't continue. Call `stop` then, unless it has failed: after a failure, nothing more may
   * be written.
   */
  readonly exited: Promise<ExitReason>;
  /** Resolves at a failure, also at one that follows a removal. */
  readonly failed: Promise<void>;
  /**
   * Transfers leadership, answers the calls in flight, writes everything to disk, and closes the API and the peers.
   * Call it once.
   */
  stop(): Promise<void>;
}

/** How long calls in flight may take when the member stops. */
const DRAIN_MS = 500;
/** A member whose files are missing waits this many election timeouts to learn of its removal. */
const REMOVAL_TIMEOUTS = 3;

/**
 * Starts a member. It serves clients when this returns, which is before there is a leader. Throws what Replica's
 * constructor throws.
 */
export function startMember(configured: MemberConfig, host: MemberHost): RunningMember {
  const config = configFor(configured, host.storage);
  const { clock, storage, peers, api, log, observer = {}, createNode } = host;
  const { clusterId, memberId, engines } = storage;
  const clockNote = new ClockNote(new Note(CLOCK_NOTE, storage.notes, log), clock);
  const lastTerm = storage.recovered.hardState?.currentTerm ?? 0;
  const leaseNote = storage.bootFile && new LeaseNote({ file: storage.bootFile, clock, log }, lastTerm);
  const holds = new IncrementHolds(clock, (command) => replica.auth.checkAuthorization(command) === undefined);
  const replica: Replica = new Replica(
    {
      ...replicaOptions(config, storage, host.random),
      logger: raftLogger(log, clock),
      clock: clockNote.restored,
      knownExpiry: leaseNote?.knownExpiry,
      observer: withSnapshotLog(holds.observing(observer.replica), host),
      ...(createNode && { createNode }),
    },
    storage,
    clock.now(),
    storage.takeStore?.(),
  );
  const termination = new MemberTermination({ clock, log, explain: host.explain ?? messageOf });
  void storage.engineFailure?.then((error) => termination.fail(error));
  const parts = { ...host, observer, config, replica, termination, deadMembers: new DeadMembers(config) };
  const disk = new DiskWatch({ ...parts, handle: (event) => loop.handle(event) });
  const availability = new Availability({ ...parts, disk });
  const loop: ReplicaLoop = new ReplicaLoop(
    replica,
    loopPorts(parts, (effects) => {
      leaseNote?.keep(replica);
      member.deliver(effects);
      disk.observe();
      availability.observe();
      clockNote.keep(replica.clockState);
      space?.turnEnded(effects);
    }),
    { tickMs: config.heartbeatIntervalMs, slowMs: config.warningApplyMs },
  );
  const firstCatchUp = storage.needsCatchUp ? new FirstCatchUp(clock, config) : undefined;
  const member: ReplicatedMember = new ReplicatedMember(
    { clusterId, memberId, replica, loop, clock, peers, engines, firstCatchUp, disk, availability },
    config,
  );
  const space = SpaceKeeper.start({ ...parts, member });
  member.gate = holds.before(space);
  member.leaseNote = leaseNote;
  const stopping = new AbortController();
  api.serve(member);
  peers.connect(peerListener(parts, loop, { member, availability, signal: stopping.signal }));
  const stopDuties = startDuties(member, { ...parts, firstCatchUp });
  hastenFirstElection(replica, loop, { electionTicks: electionTicksOf(config), isFirstStart: storage.isFirstStart });
  return {
    member,
    exited: termination.exited,
    failed: termination.failed,
    async stop() {
      stopping.abort();
      stopDuties();
      holds.stop();
      await handOver({ replica, peers, clock, log, moveLeader: (to) => member.cluster.moveLeader(to) });
      await api.close({ graceMs: DRAIN_MS });
      space?.stop();
      member.stop();
      loop.handle((now) => replica.flush(now));
      await loop.idle();
      loop.handle(() => leaseNote?.stopped(replica));
      loop.end();
      peers.close();
    },
  };
}

interface Parts extends MemberHost {
  readonly observer: MemberObserver;
  readonly config: MemberConfig;
  readonly replica: Replica;
  readonly termination: MemberTermination;
  readonly deadMembers: DeadMembers;
}

/** Routes the replica's effects. `answer` passes them to the requests that wait. */
function loopPorts(parts: Parts, answer: (effects: Effects) => void): LoopPorts {
  const { config, replica, termination, clock, storage, peers, log, observer } = parts;
  const logAlarms = alarmLog(replica, config, log);
  let isRemovalRecorded = false;
  return {
    clock,
    openDisk: (events) => storage.openDisk(events),
    send(messages) {
      observer.sent?.(messages);
      peers.send(messages);
    },
    deliver(effects) {
      if (effects.membersChanged) peers.membersChanged();
      if (effects.alarmsChanged) logAlarms();
      answer(effects);
      observer.turnEnded?.();
      if (effects.storeReplaced)
        log.info({ revision: replica.watchable.store.revision }, "installed a snapshot from the leader");
      if (!effects.removed || isRemovalRecorded) return;
      isRemovalRecorded = true;
      termination.removed();
      storage.markRemoved();
    },
    fail(error) {
      const hasPeers = replica.members().some(({ id }) => id !== storage.memberId);
      termination.failUnlessRemoved(error, { removalMs: hasPeers ? REMOVAL_TIMEOUTS * config.electionTimeoutMs : 0 });
    },
    observeAppend: (seconds) => observer.appended?.(seconds),
    observeSlow(ms) {
      observer.slowTurn?.();
      log.warn({ ms: Math.round(ms) }, "applying requests took too long; other requests had to wait");
    },
    observeLateTick(ms) {
      if (replica.role !== "leader" || replica.members().length <= 1) return; // no peer waits for a heartbeat
      observer.lateHeartbeat?.();
      log.warn(
        { ms: Math.round(ms) },
        "a heartbeat was late: the machine, or this process, is overloaded or was suspended",
      );
    },
  };
}

/** A voter forgets a silent leader at its election timeout. Any other member never does, so its connection decides. */
function hasLeader({ replica, peers }: Parts): boolean {
  const { leader } = replica;
  if (leader === undefined) return false;
  const { id, membership } = replica.raftStatus();
  return leader === id || membership.voters.includes(id) || peers.activeForMs(memberIdOf(leader)) !== undefined;
}

/** Turns the events of the network into events of the replica. */
function peerListener(
  parts: Parts,
  loop: ReplicaLoop,
  {
    member,
    availability,
    signal,
  }: { readonly member: ReplicatedMember; readonly availability: Availability; readonly signal: AbortSignal },
): PeerListener {
  const { replica, storage, termination, observer, random } = parts;
  const drawId = (): bigint => (BigInt(random.uint32()) << 32n) | BigInt(random.uint32());
  return {
    replica,
    received(message) {
      observer.received?.(message);
      if (replica.hasForked) return undefined;
      const fault = loop.handle((now) => replica.receive(message, now));
      if (fault === undefined) availability.received(message);
      if (replica.hasForked) termination.unfit(() => storage.markForked?.());
      return fault;
    },
    connected: (peer, version) => void loop.handle((now) => replica.peerConnected(peer, version, now)),
    died: (peer) => void loop.handle((now) => replica.peerDied(peer, now)),
    // A peer's report counts only if no leader can confirm it. Nothing is written to disk for it.
    removed() {
      if (!hasLeader(parts) || termination.awaitsRemoval) termination.removed();
    },
    unfit(unfitness) {
      // A member that has applied the alarm has the leader's log. One that hasn't may be about to find its fork.
      const isNamed = replica
        .alarms()
        .some(({ type, memberId }) => type === "corrupt" && memberId === storage.memberId);
      if (signal.aborted || replica.hasForked || (unfitness === "corrupt" && !isNamed)) return;
      termination.unfit(() => storage.markUnfit?.(unfitness));
    },
    admit: (request) => admitNewcomer(member, request, { ...parts, epoch: storage.epoch, drawId, signal }),
    transferLeadership: (target) => loop.handle((now) => replica.transferLeadership(target, now)),
  };
}
