// Scripted fault scenarios (episodes) for a cluster without --initial-cluster-state=auto. They run after the cluster
// has recovered from the random faults, and cover long sequences that short random faults rarely produce. Their
// targets, order and durations are random, and the general invariants apply.
//
// A run has three of these episodes:
// - The connections between two members are unreliable for 9 seconds, in some cases with a firewall between the
//   members.
// - A member is disconnected for up to 40 seconds.
// - A member's peer URLs change, and the member later crashes.
// - A member restarts with a different secret.
// - Members restart without their volumes, and must refuse to start.
// - A member loses its disk, and must refuse to start with the initial cluster state `new` or `existing`. The operator
//   replaces the member, and each step of the replacement must complete within 30 seconds.
// - A member comes back after a new member has joined and become the leader.

import type { MemberId, Prng } from "../../base/index.ts";
import { type MemberCommand, nodeIdOf } from "../../db/replica/index.ts";
import { members } from "../../raft/index.ts";
import { aliasUrls, PEER_SECRET } from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import { WatchedDirectory } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";
import { randomMemberId } from "./manual-membership.ts";
import { awaitRecovery } from "./recovery.ts";
import type { JoinStage } from "./stage.ts";
import { WRONG_SECRET } from "./stranger.ts";
import { expectEventually, type VirtualWait, wait } from "./waiting.ts";

const OUTAGE_MS_MAX = 3000;
/**
 * The fault-free time before each episode. After this time, the transport rules for working links apply, and every
 * store has durably recorded each member's published attributes, which peers use to detect a lost disk.
 */
const SETTLE_MS = 3000;
/** Longer than every timeout of a connection. */
const LINK_FAULT_MS = 9000;
/** Enough for a start and a few attempts to connect. */
const HANDSHAKES_MS = 700;
const PARTITION_MS_MAX = 40_000;

interface EpisodeContext {
  readonly stage: JoinStage;
  readonly random: Prng;
  readonly victim: JoinMachine;
  readonly other: JoinMachine;
}

/**
 * `needsInitialMembers` excludes a cluster that has grown, whose first member would bootstrap again instead of exiting.
 */
const EPISODES = [
  { play: injectLinkFaults, hostsMin: 2 },
  { play: partitionForLong, hostsMin: 2 },
  { play: changeAddress, hostsMin: 2 },
  { play: restartWithOtherSecret, hostsMin: 2 },
  { play: startWithoutVolumes, hostsMin: 2, needsInitialMembers: true },
  { play: replaceManually, hostsMin: 3, needsInitialMembers: true },
  { play: replaceDuringAbsence, hostsMin: 4 },
];
const EPISODES_PER_RUN = 3;

/** Runs a random selection of episodes. Throws RuleBroken on a violation. */
export function* playEpisodes(stage: JoinStage): VirtualWait {
  const random = stage.timeline.random("episodes");
  const hasGrown = stage.plan.sizes.length > 1;
  const possible = EPISODES.filter(
    ({ hostsMin, needsInitialMembers }) => stage.machines.length >= hostsMin && !(needsInitialMembers && hasGrown),
  );
  for (const { play } of random.shuffle(possible).slice(0, EPISODES_PER_RUN)) {
    const victim = random.pick(stage.machines);
    yield* wait(stage, SETTLE_MS);
    const others = stage.machines.filter((machine) => machine !== victim);
    const other = others.find((machine) => machine === stage.leaderOf()) ?? random.pick(others);
    yield* play({ stage, random, victim, other });
    yield* awaitRecovery(stage);
    stage.mayRefuse.clear();
  }
}

/** Injects connection faults between two members, sometimes with a firewall that blocks one direction. */
function* injectLinkFaults({ stage, random, victim, other }: EpisodeContext): VirtualWait {
  const { connectionFaults, counts } = stage;
  const [from = "", to = ""] = random.shuffle([victim.name, other.name]);
  const unblock = random.chance(0.5) ? connectionFaults.block({ from, to: [to] }, random) : undefined;
  yield* wait(stage, unblock === undefined ? 0 : SETTLE_MS);
  for (let left = random.integer({ from: 1, to: 2 }); left > 0; left--) {
    const fault = connectionFaults.inject(stage.peers.lanesBetween({ from: to, to: from }), {
      random,
      leftMs: LINK_FAULT_MS,
    });
    if (fault !== undefined) counts[fault]++;
  }
  yield* wait(stage, LINK_FAULT_MS + 1000);
  unblock?.();
  counts["episodes: a troubled link"]++;
}

function* partitionForLong({ stage, random, victim: { name } }: EpisodeContext): VirtualWait {
  stage.annotate(`${name} is isolated by a long partition`);
  const heal = stage.network.cut((from, to) => from === name || to === name);
  yield* wait(stage, random.integer({ from: LINK_FAULT_MS, to: PARTITION_MS_MAX }));
  heal();
  yield* wait(stage, SETTLE_MS);
  stage.counts["episodes: a long partition"]++;
}

/** Changes a member's peer URLs as `keelson member update` does, and later crashes that member. */
function* changeAddress({ stage, random, victim }: EpisodeContext): VirtualWait {
  const { working, closed } = aliasUrls(victim.name);
  const peerUrls = random.pick([[working], [closed, working], [working, closed]]);
  stage.runOperatorCommand({ type: "member-update", id: memberIdOn(victim), peerUrls }, victim);
  yield* wait(stage, SETTLE_MS);
  const restart = victim.crash("crash", random);
  yield* wait(stage, random.float() * OUTAGE_MS_MAX);
  restart();
  stage.counts["episodes: a new address"]++;
}

function* restartWithOtherSecret({ stage, random, victim, other }: EpisodeContext): VirtualWait {
  const faultCleanups = stage.machines.map(({ name }) => stage.network.beginLinkFault(victim.name, name));
  victim.secret = WRONG_SECRET;
  victim.reboot("another secret", random);
  yield* wait(stage, HANDSHAKES_MS);
  if ((other.member?.peers.activeForMs(memberIdOn(victim)) ?? HANDSHAKES_MS) < HANDSHAKES_MS)
    throw new RuleBroken("ghost", "joining needs the secret", `${other.name} accepted ${victim.name}'s wrong secret`);
  victim.secret = PEER_SECRET;
  victim.reboot("the right secret", random);
  for (const end of faultCleanups) end();
  stage.counts["episodes: another secret"]++;
}

/**
 * Starts some members with empty volumes. An empty majority that reaches no other member would bootstrap a new cluster,
 * so the other members crash only if the empty members are not a majority.
 */
function* startWithoutVolumes({ stage, random }: EpisodeContext): VirtualWait {
  const { machines, timeline } = stage;
  const empty = random.shuffle(machines).slice(random.integer({ from: 1, to: machines.length - 1 }));
  if (empty.length <= machines.length / 2)
    for (const machine of machines.filter((each) => !empty.includes(each)))
      timeline.queue.after(random.float() * OUTAGE_MS_MAX, machine.crash("crash", random));
  const mount = (machine: JoinMachine, directory: WatchedDirectory): void => {
    machine.reboot("another volume", random);
    machine.directory = directory;
  };
  const volumes = new Map(empty.map((machine) => [machine, machine.directory]));
  for (const machine of empty) mount(machine, new WatchedDirectory());
  yield* expectStartRefusal(stage, ...empty);
  for (const [machine, directory] of volumes) mount(machine, directory);
  stage.counts["episodes: missing volumes"]++;
}

/** Restarts a member under a leader that joined during its downtime. A firewall may block its outgoing connections. */
function* replaceDuringAbsence({ stage, random, victim: absent, other: replaced }: EpisodeContext): VirtualWait {
  const restart = absent.crash("away", random);
  yield* removeMember(stage, replaced, memberIdOn(replaced));
  const startAgain = replaced.crash("wipe", random);
  replaced.directory = new WatchedDirectory();
  replaced.state = "existing";
  yield* addMember(stage, replaced, random);
  startAgain();
  for (const _ of waitUntil(stage, `${replaced.name} is the leader`, () => stage.leaderOf() === replaced)) {
    const { server, member } = stage.leaderOf() ?? {};
    const transfer = (): void =>
      void member?.replicated.cluster.moveLeader(memberIdOn(replaced)).catch(() => undefined);
    if (replaced.member?.isReady) server?.incarnation.deliver(transfer);
    yield;
  }
  const to = stage.machines.filter((machine) => machine !== absent).map(({ name }) => name);
  const unblock = random.chance(0.5) ? stage.connectionFaults.block({ from: absent.name, to }, random) : undefined;
  restart();
  yield* awaitRecovery(stage);
  unblock?.();
  stage.counts["episodes: a replacement during an absence"]++;
}

/** Replaces a member with a lost disk manually. The operator first makes common mistakes, which startup must reject. */
function* replaceManually({ stage, random, victim }: EpisodeContext): VirtualWait {
  const { machines, timeline, counts } = stage;
  const id = memberIdOn(victim);
  if (random.chance(0.3)) {
    yield* removeMember(stage, victim, id);
    yield* waitUntil(stage, `${victim.name} stops after its removal`, () => victim.server === undefined);
    if (victim.directory.identity?.isRemoved) yield* expectStartRefusal(stage, victim);
  }

  // The other members may be down when the victim restarts, so it must not conclude that the cluster is new.
  for (const machine of machines.filter((each) => each === victim || random.chance(0.5)))
    timeline.queue.after(random.float() * OUTAGE_MS_MAX, machine.crash("crash", random));
  victim.directory = new WatchedDirectory();
  victim.state = "new";
  counts["disks wiped"]++;
  yield* expectStartRefusal(stage, victim);

  victim.state = "existing";
  yield* expectStartRefusal(stage, victim);

  yield* removeMember(stage, victim, id);
  yield* addMember(stage, victim, random);
  counts["episodes: a lost disk"]++;
}

function* removeMember(stage: JoinStage, machine: JoinMachine, id: MemberId): VirtualWait {
  stage.mayRefuse.add(machine);
  stage.judge.manuallyRemoved.add(id);
  yield* commitMemberChange(stage, machine, { type: "member-remove", id, by: "cluster" });
}

function* addMember(stage: JoinStage, machine: JoinMachine, random: Prng): VirtualWait {
  const id = randomMemberId(random);
  stage.addedByHand.add(id);
  yield* commitMemberChange(stage, machine, {
    type: "member-add",
    id,
    peerUrls: machine.peerUrls,
    isLearner: false,
    by: "cluster",
  });
}

function memberIdOn({ directory }: JoinMachine): MemberId {
  return directory.identity?.memberId ?? 0n;
}

function* expectStartRefusal(stage: JoinStage, ...machines: readonly JoinMachine[]): VirtualWait {
  stage.haveRefused.clear();
  for (const machine of machines) stage.mayRefuse.add(machine);
  for (const machine of machines)
    yield* waitUntil(stage, `${machine.name} refuses to start`, () => stage.haveRefused.has(machine));
}

/** Retries a membership change until it appears in the committed Raft configuration. */
function* commitMemberChange(
  stage: JoinStage,
  target: JoinMachine,
  command: MemberCommand & { id: MemberId },
): VirtualWait {
  const isListed = (): boolean =>
    stage.judge.clusters.some(({ membership }) => members(membership).includes(nodeIdOf(command.id)));
  const isDone = (): boolean => isListed() === (command.type === "member-add");
  for (const _ of waitUntil(stage, `the ${command.type} of ${target.name} is committed`, isDone)) {
    stage.runOperatorCommand(command, target);
    yield;
  }
}

function waitUntil(stage: JoinStage, expected: string, isDone: () => boolean): VirtualWait {
  return expectEventually(stage, { rule: "a member can be replaced by hand", expected }, isDone);
}
