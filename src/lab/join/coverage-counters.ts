// The coverage counters of the simulated system `join`. Their names are keys in stored reports, and must not change.
// cli/lab/simulate/counter-labels.ts maps them to the labels that the CLI prints.
//
// Terms used in the names:
// - seed: an initial member, listed in --initial-cluster. A "late seed" starts after the cluster was bootstrapped.
// - newcomer: a joining member.
// - drawing an id: generating a random member ID.
// - deciding, finding a place: choosing whether to bootstrap a cluster or to join one.
// - moving aside: quarantining a member's old data directory.
// - disowned: removed from the cluster or in need of replacement, so that the process rejoins as a new member.
// - fork: a member's log has diverged from the cluster's committed log.
// - a lone restore: one member is restored from a backup, while the others keep their data.
// - forced: started with --force-new-cluster.
// - split member: the only voter of a second cluster with the same origin. See split-members.ts.
// - copy: a clone of a machine, or of its configuration.
// - budget: the limit on automatic repairs. sound: healthy.
// - episode: a scripted fault scenario.
import { CONNECTION_FAULTS } from "../engine/index.ts";

/** The protocol steps that can trigger a fault. The fault is injected between that step and the next. */
export const STEPS = [
  "drawing an id",
  "confirming the seeds",
  "deciding",
  "moving aside",
  "writing the identity",
  "a first vote",
  "a first acknowledgement",
  "asking to join",
  "appending a removal",
  "committing a removal",
  "appending an addition",
  "committing an addition",
  "appending a name",
  "committing a name",
  "appending an address",
  "committing an address",
  "writing a new epoch",
  "answering a newcomer",
  "a first answer to a leader",
  "a change of a file",
] as const;

export type Step = (typeof STEPS)[number];

/** See incidents.ts. */
export const INCIDENT_KINDS = [
  "copied settings",
  "a cloned machine",
  "a cloned cluster",
  "a reused address",
  "a lone restore",
  "a forced member",
  "a flipped bit",
  "an older volume",
  "a CORRUPT alarm",
  "a new address",
  "all addresses changed",
  "a replaced machine",
] as const;

export type IncidentKind = (typeof INCIDENT_KINDS)[number];

/** See last-episode.ts. */
export const EPISODE_KINDS = [
  "restored volumes, the newest last",
  "restored volumes, all together",
  "late volumes",
  "late log disks",
  "a log disk later than the wait",
  "damage beyond the budget",
  "no room for a repair",
  "a faulty release",
  "removed machines return",
  "a split member",
  "a second bootstrap",
  "a lost quorum and --force-new-cluster",
  "a lost quorum and a restore",
] as const;

export type EpisodeKind = (typeof EPISODE_KINDS)[number];

/** The cases of "Startup" in docs/operate/joining.md, and the starts without `auto`. */
const STARTS = [
  "starts: restart",
  "starts: new cluster",
  "starts: late seed",
  "starts: late seed of a changed cluster",
  "starts: join",
  "starts: join under an id added by hand",
  "starts: replacement",
  "starts: after moving aside",
  "starts: replacement of damaged or moved data",
  "starts: at new addresses",
  "starts: forced",
  "starts: with the state new",
  "starts: with the state existing",
  "starts: refused",
  "starts: failed by a faulty release",
  "waits: silent",
  "waits: unconfirmed",
  "waits: no-cluster",
  "waits: no-leader",
  "waits: two-clusters",
  "waits: other-token",
  "waits: other-epoch",
  "waits: moved",
  "waits: forked",
  "waits: mount",
  "waits: budget",
  "waits: no-room",
  "waits: surplus",
  "waits: refused by the leader",
  "waits: no answer from the leader",
] as const;

/** See disaster-recovery.ts. */
const RECOVERIES = [
  "recoveries: restored on all members",
  "recoveries: restored on a majority",
  "recoveries: restored on one member",
  "recoveries: from data that lacks acknowledged writes",
  "recoveries: from a recovered cluster",
  "recoveries: again from the same data",
  "recoveries: faults",
] as const;

const FAULTS = [
  "crashes",
  "crashes of the leader",
  "machines that vanish",
  "disks wiped",
  "disks wiped after a vote, before publishing",
  "directories partly lost",
  "all seeds wiped",
  "partitions",
  "partitions in one direction",
  "requests lost",
  "requests late",
  "requests duplicated",
  "answers lost",
  "answers late",
  ...CONNECTION_FAULTS,
  "volumes rolled back",
  "volumes mounted under a waiting member",
  "members that fork",
  "corrupt members that leave and wait",
  "copies that found a place",
  "copies that began an epoch",
  "members unready beside another cluster",
  "split members that stop serving",
  "impostors",
  "disks that hang or are slow",
  "episodes: a leader's bad disk",
  "episodes: all disks slow",
  "disks that are full",
  "runs with a full quota",
  "runs with a compaction",
  "seed lists grown",
  "episodes: a troubled link",
  "episodes: a long partition",
  "episodes: a new address",
  "episodes: another secret",
  "episodes: missing volumes",
  "episodes: a lost disk",
  "episodes: a replacement during an absence",
  "members removed while running",
  "members removed while away",
  "members disowned",
  "requests under a running member's URL",
  "announcements heard",
  "snapshots installed",
  "runs that end with every host a voter",
] as const;

/**
 * Situations from which a cluster is not expected to recover automatically. A "seed" is an initial member, a "wiped"
 * host has lost its disk, and a "moved" member has restarted with a different peer URL.
 */
const EXCLUSIONS = [
  // At least half of the voters, in the current or an uncommitted membership. Writes that only they stored are lost,
  // and the cluster waits for an operator.
  "excluded: a majority of the voters wiped",
  // An empty cluster with a new ID is bootstrapped.
  "excluded: every disk wiped",
  // Until then the cluster has version 1, which doesn't record removed IDs, so no peer can tell the member that it was
  // removed. It waits until its data directory is emptied.
  // A second cluster with a new ID is bootstrapped, and the two stay separate.
  "excluded: all seeds wiped, the other members down or cut off",
  // A second cluster that need not stop serving: it was forced despite a leader, other hosts have joined it, or the
  // real cluster cannot elect or no longer lists it. Or a member was rolled back to an earlier epoch. The operator
  // empties the data directory.
  "excluded: a directory of another cluster or epoch",
  // Until then, the member looks like a real single-member cluster. These writes are lost when it is replaced.
  "excluded: writes to a split member before its cluster reaches it",
  // Another member is corrupt or has moved, too. Both need new IDs, which requires a majority of healthy voters. The
  // operator disarms the alarm.
  "excluded: a CORRUPT alarm without a sound majority",
  // A clone has taken the host's place, or the host has moved and then lost its disk. The operator removes that member.
  "excluded: a name listed at another address",
  // Only the leader that received a member's acknowledgements can detect its rollback. If the member acts before that,
  // writes can be lost or two leaders elected, so the simulator erases the volume first. rolled-back-members.ts has the
  // cases that fail the run instead.
  "excluded: an older volume that no leader notices",
  // No peer knows the new address. The operator restarts the peers with it in their list of seeds.
  "excluded: a moved member that is its own only seed",
  // If no peer contacts it within 3 s of startup, the member exits. The operator empties its data directory.
  "excluded: a damaged member that is its own only seed",
  // identity.json is lost, but the log or store remains, so the member doesn't start until the directory is emptied.
  "excluded: files without an identity",
  // A member is corrupted again after three repairs. The operator deletes its `repairs` file.
  "excluded: more damage than the budget repairs",
] as const;

export type Exclusion = (typeof EXCLUSIONS)[number];

const COUNTER_NAMES = [
  ...STARTS,
  ...FAULTS,
  ...INCIDENT_KINDS.map((kind) => `incidents: ${kind}` as const),
  ...EPISODE_KINDS.map((kind) => `episodes: ${kind}` as const),
  "episodes that hit several members",
  ...RECOVERIES,
  ...STEPS.map((step) => `faults after ${step}` as const),
  ...EXCLUSIONS,
  "runs with an exclusion",
] as const;

export type JoinCounterName = (typeof COUNTER_NAMES)[number];

/** All counters, in a fixed order. */
export type JoinCounts = Record<JoinCounterName, number>;

export function emptyJoinCounts(): JoinCounts {
  return Object.fromEntries(COUNTER_NAMES.map((situation) => [situation, 0])) as JoinCounts;
}

/** Returns the counters that a batch also reports for each mode. Those that are zero are omitted. */
export function countsByMode(counts: JoinCounts, { isAuto }: { readonly isAuto: boolean }): Record<string, number> {
  const hasIncident = INCIDENT_KINDS.some((kind) => counts[`incidents: ${kind}`] > 0);
  const reached = [...EXCLUSIONS, "runs with an exclusion" as const].filter((name) => counts[name] > 0);
  const names = ["runs", ...(hasIncident ? ["runs with an incident"] : []), ...reached];
  return Object.fromEntries(names.map((name) => [`[${isAuto ? "auto" : "default"} mode] ${name}`, 1]));
}
