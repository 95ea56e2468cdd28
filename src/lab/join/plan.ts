// Generates the random settings of a `join` run: hosts, initial members, and enabled fault kinds (swarm testing).
//
// To add a fault, schedule it here, and implement it in faults.ts.
import type { Prng } from "../../base/index.ts";
import {
  EPISODE_KINDS,
  type EpisodeKind,
  INCIDENT_KINDS,
  type IncidentKind,
  STEPS,
  type Step,
} from "./coverage-counters.ts";

/**
 * The faults that are injected at random times:
 * - crash: A host crashes, or disappears without closing its connections. A power failure leaves unsynced files
 *   partially written, and reverts the latest unsynced changes to directory entries.
 * - wipe: A host loses its whole disk, its log, or its identity file.
 * - partition: Links fail in one or both directions.
 * - remove, add: An operator changes the membership.
 * - twin: A second process starts with the flags of a running member, and asks to replace that member.
 * - impostor: A process connects without the cluster secret, connects from another cluster, or replays an earlier
 *   connection.
 */
const FAULT_KINDS = ["crash", "wipe", "partition", "remove", "add", "twin", "impostor"] as const;
const KINDS_WITHOUT_AUTO: readonly JoinFaultKind[] = ["crash", "wipe", "partition", "impostor"];
const INCIDENTS_WITHOUT_AUTO: readonly IncidentKind[] = ["a lone restore", "a forced member", "an older volume"];

/** Most clusters use the default mode, so more than half of the runs do. */
const AUTO_SHARE = 0.45;
/** The fraction of runs that end with the recovery of a lost cluster. */
const RECOVERY_SHARE = 0.25;
const RECOVERIES: readonly EpisodeKind[] = ["a lost quorum and --force-new-cluster", "a lost quorum and a restore"];
/** The fraction of the other runs that have a last episode. */
const EPISODE_SHARE = 0.5;
/** With `auto`, a second cluster never has the IDs of the first. */
const EPISODES_WITH_AUTO = EPISODE_KINDS.filter((kind) => kind !== "a second bootstrap" && !RECOVERIES.includes(kind));
const EPISODES_WITHOUT_AUTO: readonly EpisodeKind[] = [
  "restored volumes, the newest last",
  "restored volumes, all together",
  "a split member",
];

/** Incidents start once a cluster has had time to form, and extend the fault phase so that repairs overlap faults. */
const INCIDENTS = { fromMs: 4000, furtherMs: 4000 };

/** Faults at the earlier steps delay the cluster, and would leave no time for incidents. */
const LATE_STEPS = STEPS.slice(STEPS.indexOf("moving aside"));

/** Long enough for wiped initial members to bootstrap a separate cluster. */
export const SEPARATE_BOOTSTRAP_MS = 5500;

export type JoinFaultKind = (typeof FAULT_KINDS)[number] | "wipe seeds" | "remove and wipe seeds";

/**
 * From `atMs` on, the first `hosts` hosts run. A process that starts has the first `initialPeers` of them in
 * --initial-cluster.
 */
export interface GrowthStage {
  readonly atMs: number;
  readonly hosts: number;
  readonly initialPeers: number;
}

export interface JoinPlan {
  /**
   * Whether hosts use --initial-cluster-state=auto. If false, the hosts of the first growth stage have the state `new`,
   * and an operator adds the others.
   */
  readonly isAuto: boolean;
  /** The cluster's growth stages in chronological order. `hosts` and `initialPeers` never decrease. */
  readonly sizes: readonly GrowthStage[];
  /** Each host first starts within this time after the growth stage that adds it. */
  readonly startSpreadMs: number;
  /** The length of the phase with faults. */
  readonly faultsMs: number;
  readonly faults: readonly { readonly atMs: number; readonly kind: JoinFaultKind }[];
  /** The incidents to inject, each with its earliest time. */
  readonly incidents: readonly { readonly atMs: number; readonly kind: IncidentKind }[];
  /** --cluster-size. */
  readonly clusterSize: number | undefined;
  readonly aimedSteps: readonly Step[];
  /** The chance that an HTTP request to a peer is lost, delayed or duplicated, or its response lost or delayed. */
  readonly requestFaultChances: { readonly join: number; readonly other: number };
  /** The chance that a machine crashes between two operations on its metadata files. */
  readonly fileCrashChance: number;
  readonly hasConnectionFaults: boolean;
  /** The maximum DNS lookup time. Slow lookups make the responses of one discovery round differ in age. */
  readonly lookupMsMax: number;
  /** Whether wipes and removals may destroy the quorum. */
  readonly mayLoseQuorum: boolean;
  /** Whether logs are compacted so early that a joining member needs a snapshot. */
  readonly hasShortLogs: boolean;
  /** Whether some WAL syncs take longer than a Raft tick. */
  readonly hasStallingDisks: boolean;
  /** The final scripted scenario. It runs only if the cluster has recovered and is large enough. */
  readonly lastEpisode?: EpisodeKind | undefined;
}

/** Generates a random plan. If `hosts` is given, it fixes the number of hosts. */
export function generateJoinPlan(random: Prng, hosts: number | undefined): JoinPlan {
  const isAuto = random.chance(AUTO_SHARE);
  const mayLoseQuorum = isAuto && random.chance(0.2);
  // In a cluster of two, every loss costs the quorum.
  const fixed = hosts ?? (mayLoseQuorum && random.chance(0.4) ? 2 : undefined);
  const grows = fixed === undefined && random.chance(0.3);
  const sizes = grows ? randomGrowth(random, { isAuto }) : [randomSize(random, { fixed, isAuto })];
  const isShort = !isAuto && !grows && random.chance(0.25);
  const faultsMs =
    (sizes.at(-1)?.atMs ?? 0) + random.integer(isShort ? { from: 1000, to: 5000 } : { from: 8000, to: 14_000 });
  const kinds: JoinFaultKind[] = [
    random.pick(["wipe", "wipe", "remove"] as const),
    ...FAULT_KINDS.filter(() => random.chance(0.5)),
  ];
  const chosenKinds = Array.from({ length: random.integer({ from: 1, to: 8 }) }, () =>
    random.pick(isAuto ? kinds : KINDS_WITHOUT_AUTO),
  );
  const wipesInitialMembers =
    isAuto && random.chance(sizes.some(({ hosts, initialPeers }) => hosts > initialPeers) ? 0.3 : 0.03);
  const hasIncidents = !isShort && !mayLoseQuorum && !wipesInitialMembers && random.chance(0.7);
  const incidents = Array.from({ length: hasIncidents ? random.integer({ from: 1, to: 4 }) : 0 }, () => ({
    kind: random.pick(isAuto ? INCIDENT_KINDS : INCIDENTS_WITHOUT_AUTO),
    atMs: random.integer({ from: INCIDENTS.fromMs, to: faultsMs }),
  }));
  // This volume snapshot is usually taken while the first member is alone.
  if (hasIncidents && grows && random.chance(isAuto ? 0.2 : 0.7)) incidents.push({ kind: "an older volume", atMs: 0 });
  const furtherMs = hasIncidents ? INCIDENTS.furtherMs : 0;
  // Bias faults towards later times, when a cluster exists, and schedule the most destructive fault last.
  const faults = chosenKinds.map((kind) => ({ kind, atMs: (faultsMs + furtherMs) * Math.cbrt(random.float()) }));
  if (wipesInitialMembers)
    faults.push({ kind: random.pick(["wipe seeds", "remove and wipe seeds"] as const), atMs: faultsMs });
  else if (mayLoseQuorum) faults.push({ kind: "wipe", atMs: faultsMs - 100 });
  return {
    isAuto,
    sizes,
    startSpreadMs: random.pick(hasIncidents ? [20, 300] : [20, 300, 2000, 4000]),
    faultsMs: faultsMs + (wipesInitialMembers ? SEPARATE_BOOTSTRAP_MS : furtherMs),
    faults,
    incidents,
    clusterSize: incidents.some(({ kind }) => kind === "a replaced machine") ? sizes.at(-1)?.hosts : undefined,
    aimedSteps: random.shuffle(hasIncidents ? LATE_STEPS : STEPS).slice(0, random.integer({ from: 0, to: 6 })),
    requestFaultChances: { join: random.pick([0, 0.2, 0.6]), other: random.pick([0, 0, 0.03, 0.15]) },
    fileCrashChance: random.pick([0, 0, 0.01, 0.04]),
    hasConnectionFaults: isAuto && random.chance(0.3),
    lookupMsMax: isAuto && fixed !== 2 && random.chance(0.9) ? 400 : 20,
    mayLoseQuorum,
    hasShortLogs: random.chance(0.3),
    hasStallingDisks: random.pick([false, true, false, false]),
    lastEpisode: randomEpisode(random, { isAuto, grows }),
  };
}

function randomEpisode(random: Prng, { isAuto, grows }: { isAuto: boolean; grows: boolean }): EpisodeKind | undefined {
  if (random.chance(RECOVERY_SHARE)) return random.pick(RECOVERIES);
  if (!random.chance(EPISODE_SHARE)) return undefined;
  if (isAuto) return random.pick(EPISODES_WITH_AUTO);
  // An empty majority bootstraps only if it consists of initial members.
  if (random.chance(0.5)) return grows ? "a split member" : "a second bootstrap";
  return random.pick(EPISODES_WITHOUT_AUTO);
}

function randomSize(random: Prng, { fixed, isAuto }: { fixed: number | undefined; isAuto: boolean }): GrowthStage {
  const hosts = fixed ?? random.pick(isAuto ? [1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7] : [2, 3, 3, 3, 4, 4, 5]);
  const initialPeers = random.pick([hosts, Math.min(hosts, 3), random.integer({ from: 1, to: hosts })]);
  return { atMs: 0, hosts, initialPeers: isAuto ? initialPeers : hosts };
}

function randomGrowth(random: Prng, { isAuto }: { isAuto: boolean }): readonly GrowthStage[] {
  const threeHostsAtMs = random.integer({ from: 0, to: 4000 });
  const fiveHostsAtMs = threeHostsAtMs + random.integer({ from: 0, to: 4000 });
  const sizes = [
    { atMs: 0, hosts: 1, initialPeers: 1 },
    { atMs: threeHostsAtMs, hosts: 3, initialPeers: 3 },
    { atMs: fiveHostsAtMs, hosts: 5, initialPeers: isAuto ? random.pick([3, 5]) : 5 },
  ];
  return sizes.slice(0, random.pick([2, 3]));
}
